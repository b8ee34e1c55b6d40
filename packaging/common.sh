# shellcheck shell=bash
# The steps that packaging/build and packaging/kafka/build share. They set these variables, and then source this file.
: "${package:?}" "${summary:?}" "${description:?}" "${scripts:?}" "${out:?}" "${prebuilt?}"

version=$(cargo pkgid | sed 's/.*[#@]//')
maintainer="Onceward maintainers <maintainers@onceward.example>"

# One commit gives the same bytes, in whatever folder: no time and no path of this build gets into the files.
SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct || date +%s)}
export SOURCE_DATE_EPOCH LC_ALL=C TZ=UTC
umask 022
crates=${CARGO_HOME:-$HOME/.cargo}
root=$out/root
doc=$root/usr/share/doc/$package

# The arguments select Cargo packages.
build_release() {
  export RUSTFLAGS="--remap-path-prefix=$PWD=/onceward --remap-path-prefix=$crates=/crates"
  export CFLAGS="-ffile-prefix-map=$PWD=/onceward -ffile-prefix-map=$crates=/crates"
  cargo build --locked --profile dist "$@" --bins --target-dir target/package/cargo
}

put() { install -D -m "${3:-644}" "$1" "$root/$2"; }

# Adds the changelogs, and the licences of the Cargo package $1 and its dependencies.
put_notices() {
  mkdir -p "$doc"
  cp CHANGELOG.md "$doc/changelog"
  cat > "$doc/changelog.Debian" <<END
$package ($version-1) stable; urgency=medium

  * See changelog.gz.

 -- $maintainer  $(date -R -d "@$SOURCE_DATE_EPOCH")
END
  {
    cat LICENSE LICENSE-MIT
    printf '\nDebian keeps the Apache License in /usr/share/common-licenses/Apache-2.0.\n'
    printf 'The licences of the libraries in the programs are in libraries.gz.\n'
  } > "$doc/copyright"
  cargo tree --locked --package "$1" --edges normal --prefix none --format '{p}' | sort -u | while read -r name number _; do
    for file in "$crates"/registry/src/*/"$name-${number#v}"/{LICEN[CS]E,COPYING,NOTICE}*; do
      [ ! -f "$file" ] || { printf '\n==== %s %s: %s\n\n' "$name" "$number" "${file##*/}"; cat "$file"; }
    done
  done > "$doc/libraries"
  gzip -9n "$doc"/{changelog,changelog.Debian,libraries}
}

# $1 lists dependencies, $2 further lintian tags to ignore, and $3 recommended packages.
build_deb() {
  local libc newline=$'\n'
  chmod -R u=rwX,go=rX "$root"
  libc=$(find "$root"/usr/{bin,lib} -type f -perm -100 -not -name onceward-litestream -exec objdump -T {} + | grep -o 'GLIBC_[0-9.]*' | sort -uV | tail -n 1)
  mkdir "$root/DEBIAN"
  cat > "$root/DEBIAN/control" <<END
Package: $package
Version: $version-1
Architecture: $(dpkg --print-architecture)
Maintainer: $maintainer
Section: net
Priority: optional
Installed-Size: $(find "$root/usr" -type f -printf '%s\n' | awk '{ kib += int($1 / 1024) + 1 } END { print kib }')
Depends: $1, libc6 (>= ${libc#GLIBC_}), libgcc-s1, systemd${3:+${newline}Recommends: $3}
Description: $summary
 ${description//$newline/$newline }
END
  (cd "$root" && find usr -type f | sort | xargs md5sum) > "$root/DEBIAN/md5sums"
  install -m 755 "$scripts"/after-install "$root/DEBIAN/postinst"
  install -m 755 "$scripts"/before-removal "$root/DEBIAN/prerm"
  install -m 755 "$scripts"/after-removal "$root/DEBIAN/postrm"
  dpkg-deb --root-owner-group --threads-max=1 ${prebuilt:+-z1} --build "$root" "$out"
  rm -r "$root/DEBIAN" "$doc/changelog.Debian.gz"
  # The scripts call systemctl themselves, since an rpm has no Debian helpers. The other rule is for Debian's own archive.
  lintian --allow-root --fail-on error,warning \
    --suppress-tags "maintainer-script-calls-systemctl,initial-upload-closes-no-bugs${2:+,$2}" "$out/$package"_*.deb
}

# $1 lists dependencies, and $2 recommended packages.
build_rpm() {
  cat > "$out/$package.spec" <<END
Name: $package
Version: $version
Release: 1
Summary: ${summary^}
License: MIT OR Apache-2.0
Requires: $1
${2:+Recommends: $2}
Requires(post): systemd
%description
$description
%install
cp -a $PWD/$root/. %{buildroot}
%post
$(cat "$scripts"/after-install)
%preun
$(cat "$scripts"/before-removal)
%postun
$(cat "$scripts"/after-removal)
%files
/usr/share/doc/$package
$(cd "$root" && find usr -type f -not -path '*/doc/*' -printf '/%p\n' | sort)
END
  rpmbuild -bb --quiet --define "_topdir $PWD/$out/rpmbuild" --define "_rpmdir $PWD/$out" \
    --define '_rpmfilename %{NAME}-%{VERSION}-%{RELEASE}.%{ARCH}.rpm' \
    --define '__os_install_post %{nil}' --define '_build_id_links none' \
    --define '_buildhost onceward' --define 'use_source_date_epoch_as_buildtime 1' \
    --define 'clamp_mtime_to_source_date_epoch 1' "$out/$package.spec"
}
