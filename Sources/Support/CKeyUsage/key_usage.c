// Go's TLS client ignores the key usage of a server's certificate, so servers with an RSA key that
// lacks digitalSignature work with Kubernetes. BoringSSL rejects them, and has no option for that.
// Package.swift has the linker send two of its calls here. Servers still check their clients.
//
// If an update of swift-nio-ssl renames one of these functions, the link fails.
#include <stdbool.h>

#define CHECK_KEY_USAGE(prefix) \
  prefix##_ZN4bssl13CNIOBoringSSL24ssl_cert_check_key_usageEPK6cbs_stNS0_15ssl_key_usage_tE

int CNIOBoringSSL_SSL_is_server(const void *ssl);
int __real_CNIOBoringSSL_SSL_do_handshake(void *ssl);
bool CHECK_KEY_USAGE(__real_)(const void *certificate, int bit);

static _Thread_local bool is_in_client_handshake;

int __wrap_CNIOBoringSSL_SSL_do_handshake(void *ssl) {
  bool outer = is_in_client_handshake;
  is_in_client_handshake = !CNIOBoringSSL_SSL_is_server(ssl);
  int result = __real_CNIOBoringSSL_SSL_do_handshake(ssl);
  is_in_client_handshake = outer;
  return result;
}

bool CHECK_KEY_USAGE(__wrap_)(const void *certificate, int bit) {
  return is_in_client_handshake || CHECK_KEY_USAGE(__real_)(certificate, bit);
}
