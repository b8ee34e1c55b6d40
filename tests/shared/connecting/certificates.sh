#!/bin/sh
# Writes test certificates to the current directory. Those without extensions are X.509 version 1 before OpenSSL 3.2.
set -eu
umask 077

request() {
    name=$1 subject=$2
    shift 2
    openssl req -new -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256 -keyout "$name.key" -subj "/CN=$subject" "$@"
}

sign() {
    name=$1
    shift
    openssl x509 -req -CA ca.crt -CAkey ca.key -CAcreateserial -out "$name.crt" "$@"
}

echo 'subjectAltName = DNS:localhost' >names
request ca ca -x509 -out ca.crt
request other other -x509 -out other.crt
request self localhost -x509 -out self.crt
request server ignored.test | sign server -extfile names
request old localhost | sign old
request client holder | sign client
openssl pkey -in client.key -outform DER -out client.der
openssl pkey -in client.key -aes128 -passout pass:secret -out locked.key
install -m 644 client.key open.key
chown --reference=. ./*.crt server.key self.key old.key
