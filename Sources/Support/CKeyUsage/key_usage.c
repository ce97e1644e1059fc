// Go's TLS client ignores the key usage of a server's certificate, so servers with an RSA key that
// lacks digitalSignature work with Kubernetes. BoringSSL rejects them, and has no option for that.
// Package.swift has the linker send three of its calls here.
//
// The check is skipped only for a client that verifies the chain itself, which is the outbound
// connector. Servers and Raft's peers keep it.
//
// If an update of swift-nio-ssl renames one of these functions, the link fails.
#include <pthread.h>
#include <stdbool.h>
#include <stddef.h>

#define CHECK_KEY_USAGE(prefix) \
  prefix##_ZN4bssl13CNIOBoringSSL24ssl_cert_check_key_usageEPK6cbs_stNS0_15ssl_key_usage_tE

int CNIOBoringSSL_SSL_is_server(const void *ssl);
int CNIOBoringSSL_SSL_get_ex_new_index(long number, void *pointer, void *create, void *copy, void *destroy);
int CNIOBoringSSL_SSL_set_ex_data(void *ssl, int index, void *data);
void *CNIOBoringSSL_SSL_get_ex_data(const void *ssl, int index);
void __real_CNIOBoringSSL_SSL_set_custom_verify(void *ssl, int mode, void *callback);
int __real_CNIOBoringSSL_SSL_do_handshake(void *ssl);
bool CHECK_KEY_USAGE(__real_)(const void *certificate, int bit);

static _Thread_local bool is_in_connector_handshake;
static int allocated_index;

static void allocate_index(void) {
  allocated_index = CNIOBoringSSL_SSL_get_ex_new_index(0, NULL, NULL, NULL, NULL);
}

// Returns the slot of a connection's data that holds its verification callback.
static int verifier_index(void) {
  static pthread_once_t once = PTHREAD_ONCE_INIT;
  pthread_once(&once, allocate_index);
  return allocated_index;
}

void __wrap_CNIOBoringSSL_SSL_set_custom_verify(void *ssl, int mode, void *callback) {
  CNIOBoringSSL_SSL_set_ex_data(ssl, verifier_index(), callback);
  __real_CNIOBoringSSL_SSL_set_custom_verify(ssl, mode, callback);
}

int __wrap_CNIOBoringSSL_SSL_do_handshake(void *ssl) {
  bool outer = is_in_connector_handshake;
  is_in_connector_handshake =
      !CNIOBoringSSL_SSL_is_server(ssl) && CNIOBoringSSL_SSL_get_ex_data(ssl, verifier_index());
  int result = __real_CNIOBoringSSL_SSL_do_handshake(ssl);
  is_in_connector_handshake = outer;
  return result;
}

bool CHECK_KEY_USAGE(__wrap_)(const void *certificate, int bit) {
  return is_in_connector_handshake || CHECK_KEY_USAGE(__real_)(certificate, bit);
}
