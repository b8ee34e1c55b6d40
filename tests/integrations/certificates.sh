# shellcheck shell=bash
# Run by certificates.rs, in a world's folder.
set -euo pipefail
trap 'jobs -p | xargs --no-run-if-empty kill' EXIT
printf "\n[[destination]]\nname = 'tls'\ntype = 'http'\nurl = 'https://localhost:%s'\nca_file = 'trusted'\n" "$PORT" >> onceward.toml

openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=CA -keyout ca.key -out ca.pem 2> /dev/null
for bits in 1024 2048; do
  openssl req -newkey rsa:$bits -nodes -subj /CN=localhost -keyout $bits.key -out $bits.csr 2> /dev/null
done

# serve BITS EXTENSIONS [OPTION]
serve() {
  jobs -p | xargs --no-run-if-empty kill
  wait
  openssl x509 -req -in "$1.csr" -CA ca.pem -CAkey ca.key -extfile <(echo -e "$2") "${@:3}" -out server.pem 2> /dev/null
  : > server.log
  openssl s_server -accept "127.0.0.1:$PORT" -cert server.pem -key "$1.key" -cipher DEFAULT:@SECLEVEL=0 -www >> server.log 2>&1 &
  until grep --quiet ACCEPT server.log; do kill -0 $!; sleep 0.05; done
}

# says TEXT, with the CA file on standard input.
says() {
  cat > trusted
  "$PROGRAM" --config onceward.toml check tls > said 2>&1 || true
  grep --quiet "$1" said || { echo "expected: $1" && cat said && exit 1; }
}

name=subjectAltName=DNS:localhost
serve 2048 $name
says 'with TLS' < ca.pem
says 'with TLS' < <(printf '\xef\xbb\xbf' && sed 's/$/\r/' ca.pem)
says 'with TLS' < <(iconv --to-code UTF-16 ca.pem)
says 'DER format' < <(openssl x509 -in ca.pem -outform der)
says "OpenSSL's own" < <(openssl x509 -in ca.pem -trustout)
says 'PKCS #7' < <(openssl crl2pkcs7 -nocrl -certfile ca.pem)
says '.pfx' < <(openssl pkcs12 -export -nokeys -in ca.pem -passout pass:)
says 'private key' < ca.key
says 'signing request' < 2048.csr
says 'damaged' < <(sed 3d ca.pem)
says 'empty' < /dev/null

while read -r cause options; do
  # shellcheck disable=SC2086 # several words
  serve $options < /dev/null
  says "$cause" < ca.pem
done <<END
no.subjectAltName 2048 basicConstraints=CA:FALSE
marked.as.a.CA 2048 $name\nbasicConstraints=CA:TRUE
not.for.servers 2048 $name\nextendedKeyUsage=clientAuth
SHA-1 2048 $name -sha1
server's.key.is.RSA 1024 $name
END
