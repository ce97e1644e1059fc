"""Kubeconfig documents."""


def make_kubeconfig(url: str, ca: str, user: dict[str, str], **context: str) -> dict[str, object]:
    """Returns a kubeconfig with one context, whose user is named `admin`. `ca` is a path."""
    return {
        "apiVersion": "v1",
        "kind": "Config",
        "current-context": "test",
        "clusters": [{"name": "test", "cluster": {"server": url, "certificate-authority": ca}}],
        "users": [{"name": "admin", "user": user}],
        "contexts": [{"name": "test", "context": {"cluster": "test", "user": "admin", **context}}],
    }
