#!/bin/sh
# Creates certificates as kubeadm does. Usage:
#   certificates.sh CA_DIRECTORY                                 creates the cluster's CAs
#   certificates.sh CA_DIRECTORY NAME ADDRESS [CLIENT_ADDRESS]   creates a host's certificates and admin.conf
set -eu
umask 077
cas=$1 pki=/etc/kubernetes/pki

# key FILE: makes a private key.
key() { openssl ecparam -name prime256v1 -genkey -noout -out "$1"; }

if [ $# = 1 ]; then
  for ca in ca etcd-ca; do
    key "$cas/$ca.key"
    openssl req -x509 -new -key "$cas/$ca.key" -subj "/CN=$ca" -days 30 -out "$cas/$ca.crt" \
      -addext keyUsage=critical,keyCertSign,digitalSignature
  done
  key "$cas/sa.key"
  openssl pkey -in "$cas/sa.key" -pubout -out "$cas/sa.pub"
  exit
fi

name=$2 address=$3
mkdir -p "$pki/etcd"
cp "$cas/ca.crt" "$cas/sa.key" "$cas/sa.pub" "$pki"
cp "$cas/etcd-ca.crt" "$pki/etcd/ca.crt"

# signed FILE CA SUBJECT: a certificate for a server and a client.
signed() {
  key "$pki/$1.key"
  openssl req -new -key "$pki/$1.key" -subj "$3" -out "$pki/$1.csr"
  printf '%s\n' "subjectAltName=DNS:$name,DNS:localhost,DNS:kubernetes,IP:$address,IP:127.0.0.1,IP:10.96.0.1${4:+,IP:$4}" \
    extendedKeyUsage=serverAuth,clientAuth >"$pki/$1.ext"
  openssl x509 -req -in "$pki/$1.csr" -CA "$cas/$2.crt" -CAkey "$cas/$2.key" -set_serial "0x$(openssl rand -hex 8)" \
    -days 30 -extfile "$pki/$1.ext" -out "$pki/$1.crt" 2>/dev/null
  rm "$pki/$1.csr" "$pki/$1.ext"
}
signed etcd/server etcd-ca "/CN=$name"
signed etcd/peer etcd-ca "/CN=$name"
signed apiserver-etcd-client etcd-ca "/CN=kube-apiserver-etcd-client"
signed apiserver ca "/CN=kube-apiserver" "${4:-}"
signed admin ca "/O=system:masters/CN=kubernetes-admin"

encoded() { base64 -w 0 <"$1"; }
cat >/etc/kubernetes/admin.conf <<END
apiVersion: v1
clusters:
- cluster:
    certificate-authority-data: $(encoded "$pki/ca.crt")
    server: https://${4:-$address}:6443
  name: kubernetes
contexts:
- context:
    cluster: kubernetes
    user: kubernetes-admin
  name: kubernetes-admin@kubernetes
current-context: kubernetes-admin@kubernetes
kind: Config
preferences: {}
users:
- name: kubernetes-admin
  user:
    client-certificate-data: $(encoded "$pki/admin.crt")
    client-key-data: $(encoded "$pki/admin.key")
END
rm "$pki/admin.crt" "$pki/admin.key"
