#!/usr/bin/env bash
# Gradescope runs this once, to build its image.
set -euo pipefail
apt-get update
apt-get install -y curl python3 python3-pip
curl -fsSL https://go.dev/dl/go1.26.3.linux-amd64.tar.gz | tar -xz -C /usr/local
ln -s /usr/local/go/bin/go /usr/local/bin/go
install /autograder/source/epaxos-tui /usr/local/bin

# Downloads and compiles gRPC now, and not for each submission. run_autograder has the same user and home.
home=/var/cache/epaxos-lab
install -d -o nobody "$home"
cd "$home"
unprivileged=(setpriv --reuid=nobody --regid=nogroup --clear-groups env "HOME=$home" "GOCACHE=$home/.cache/epaxos-lab/go-build")
for language in go python; do
    "${unprivileged[@]}" epaxos-tui grade --starter "$language" "$language"
    "${unprivileged[@]}" "$language/run" client --help
done
