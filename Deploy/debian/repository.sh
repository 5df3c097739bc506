#!/bin/sh
# Makes an apt repository of all packages in a folder. Serve the folder with any web server.
#
#   repository.sh FOLDER [KEY]
#
# KEY is a secret key of gpg: a fingerprint or an address. Without it, the repository is not signed.
# Needs from Debian: apt-utils, and gnupg for the signature.
set -eu
umask 022

cd "${1:?usage: repository.sh FOLDER [KEY]}"
key=${2:-}

# The files of the last run do not belong to this one.
rm -f Packages Packages.gz Release InRelease covey.asc
apt-ftparchive packages . >Packages.new
gzip -9 -n -c Packages.new >Packages.gz
mv Packages.new Packages
# The date is that of this run. apt ignores a repository that is older than what it has, as after the return to an older
# commit.
apt-ftparchive -o APT::FTPArchive::Release::Origin=Covey -o APT::FTPArchive::Release::Label=Covey \
    -o APT::FTPArchive::Release::Architectures="$(sed -n 's/^Architecture: //p' Packages | sort -u | tr '\n' ' ')" \
    release . >Release.new
if [ -n "$key" ]; then
    gpg --batch --yes --local-user "$key" --armor --clearsign --output InRelease Release.new
    gpg --batch --yes --armor --export --output covey.asc "$key"
    echo "apt repository: signed; boards need its key, covey.asc"
else
    echo "apt repository: not signed: apt refuses it without [trusted=yes]. To sign it, give make KEY=FINGERPRINT"
fi
mv Release.new Release
