"""Kubernetes: writes through the API servers of a control plane whose datastore is drilled."""
