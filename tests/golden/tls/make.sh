#!/usr/bin/env bash
# Makes stores.tar.zst with openssl and keytool. The keys protect nothing.
set -euo pipefail
archive=$(realpath "$(dirname "${BASH_SOURCE[0]}")")/stores.tar.zst
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
mkdir out
: >index
cat >ca.cnf <<'END'
[ca]
default_ca = main
[main]
database = index
new_certs_dir = .
rand_serial = yes
unique_subject = no
default_md = sha256
policy = any
[any]
commonName = supplied
END

# sign NAME ISSUER END EXTENSIONS [OPTION...] signs NAME.csr. Without extensions the result is X.509 version 1.
sign() {
  local name=$1 issuer=$2 end=$3 extensions=$4
  shift 4
  if [ "$issuer" = "$name" ]; then set -- "$@" -selfsign; else set -- "$@" -cert "$issuer.crt"; fi
  if [ -n "$extensions" ]; then
    tr ' ' '\n' <<<"$extensions" >extensions
    set -- "$@" -extfile extensions
  fi
  openssl ca -batch -notext -config ca.cnf -in "$name.csr" -keyfile "$issuer.key" -out "$name.crt" \
    -startdate 200101000000Z -enddate "$end" "$@"
}

# issue NAME COMMON_NAME ISSUER END EXTENSIONS [OPTION...] makes a certificate, and a key unless NAME.key exists.
issue() {
  local name=$1 common_name=$2
  shift 2
  [ -e "$name.key" ] || openssl genpkey -quiet -algorithm RSA -out "$name.key"
  openssl req -new -key "$name.key" -subj "/CN=$common_name" -out "$name.csr"
  sign "$name" "$@"
}

# server takes the arguments of issue, and writes the key and the chain without its root to server-NAME.pem.
server() {
  cp server.key "$1.key"
  issue "$@"
  cat "$1.key" "$1.crt" >"out/server-$1.pem"
  case $3 in ca | impostor | "$1") ;; *) cat "$3.crt" >>"out/server-$1.pem" ;; esac
}

far=21200101000000Z past=210101000000Z
authority=basicConstraints=critical,CA:TRUE local_host=subjectAltName=DNS:localhost,IP:127.0.0.1
issue ca 'Test CA' ca $far $authority
issue impostor 'Test CA' impostor $far $authority
issue middle 'Middle CA' ca $far $authority,pathlen:0
issue old-middle 'Old CA' ca $past $authority
issue limited 'Limited CA' ca $far "$authority nameConstraints=permitted;DNS:example.com"
issue user 'Not a CA' ca $far basicConstraints=CA:FALSE

openssl genpkey -quiet -algorithm RSA -out server.key
server san broker ca $far $local_host
server cn localhost ca $far basicConstraints=CA:FALSE
server v1 localhost ca $far ''
server v1-chain localhost middle $far ''
server self self self $far "$authority $local_host"
server self-expired self-expired self-expired $past "$authority $local_host"
server self-untrusted self-untrusted self-untrusted $far "$authority $local_host"
server wrong-san localhost ca $far subjectAltName=DNS:other.example.com
server wrong-cn other.example.com ca $far ''
server untrusted broker impostor $far $local_host
server v1-untrusted localhost impostor $far ''
server expired broker ca $past $local_host
server v1-expired localhost ca $past ''
server v1-expired-issuer localhost old-middle $far ''
server v1-by-user localhost user $far ''
server by-user broker user $far $local_host
server v1-limited localhost limited $far ''
server for-clients localhost ca $far extendedKeyUsage=clientAuth
server sha1 broker ca $far $local_host -md sha1

keytool() { command keytool -J-XX:TieredStopAtLevel=1 -noprompt "$@"; }
store=(-storepass store-secret)
cp ca.crt out/ca.pem
cp user.crt out/user.pem
cat ca.crt self.crt self-expired.crt >out/trust.pem
for name in ca self self-expired; do
  keytool -importcert -alias $name -file $name.crt -keystore out/trust.jks -storetype JKS "${store[@]}"
done
for type in PKCS12:p12 JCEKS:jceks; do
  keytool -importkeystore -srckeystore out/trust.jks -srcstorepass store-secret \
    -destkeystore "out/trust.${type#*:}" -deststoretype "${type%:*}" -deststorepass store-secret
done
openssl pkcs12 -export -nokeys -in ca.crt -passout pass:store-secret -out out/trust-openssl.p12

# client FILE ALGORITHM OPTION... adds a key that keytool generates, with a certificate from the middle CA.
client() {
  local options=(-alias client -keystore "out/$1" "${store[@]}" "${@:3}")
  keytool -genkeypair -keyalg "$2" -dname CN=operator "${options[@]}"
  keytool -certreq -file keytool.csr "${options[@]}"
  sign keytool middle $far extendedKeyUsage=clientAuth
  cat keytool.crt middle.crt ca.crt | keytool -importcert "${options[@]}"
}
client client.jks RSA -storetype JKS -keypass key-secret
client client.p12 RSA -storetype PKCS12
client client-ec.p12 EC -storetype PKCS12
client client-legacy.p12 RSA -storetype PKCS12 -J-Dkeystore.pkcs12.legacy
stranger=(-genkeypair -alias a-stranger -dname CN=stranger -validity 30000 "${store[@]}" -keypass store-secret)
keytool "${stranger[@]}" -keyalg RSA -keystore out/client-stranger.p12 -storetype PKCS12
cp out/client-stranger.p12 out/client-two-keys.p12
client client-two-keys.p12 RSA -storetype PKCS12
keytool "${stranger[@]}" -keyalg DSA -keystore out/client-dsa.jks -storetype JKS

issue client operator ca $far extendedKeyUsage=clientAuth
cp client.key client-v1.key
issue client-v1 operator ca $far ''
cat client.key client.crt >out/client.pem
cat client.key client-v1.crt >out/client-v1.pem
cat server.key client.crt >out/client-other-key.pem
openssl pkcs12 -export -inkey client.key -in client.crt -passout pass:store-secret -out out/client-openssl.p12
encrypt() { openssl "${@:2}" -in client.key -passout pass:key-secret | cat - client.crt >"out/client-$1.pem"; }
encrypt aes pkcs8 -topk8 -v2 aes256
encrypt des pkcs8 -topk8 -v1 PBE-SHA1-3DES
encrypt traditional rsa -traditional -aes256

cd out
tar --zstd --owner=0 --group=0 -cf "$archive" -- *
