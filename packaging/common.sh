# shellcheck shell=bash
# The steps that packaging/build and packaging/kafka/build share. They set these variables, and then source this file.
: "${package:?}" "${summary:?}" "${description:?}" "${scripts:?}" "${prebuilt?}"

version=$(cargo pkgid | sed 's/.*[#@]//')
maintainer="Onceward maintainers <maintainers@onceward.example>"

# One commit gives the same bytes, in whatever folder: no time and no path of this build gets into the files.
SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct 2> /dev/null || date +%s)}
export SOURCE_DATE_EPOCH LC_ALL=C TZ=UTC
umask 022
crates=${CARGO_HOME:-$HOME/.cargo}
export PATH=$PWD/target/tools/bin:$PATH

# select_architecture NAME FOLDER: the following steps make packages for x86-64, arm64 or this machine ("native"), in that folder.
select_architecture() {
  case $1 in
    x86-64) cpu=x86_64 debian_cpu=amd64 ;;
    arm64) cpu=aarch64 debian_cpu=arm64 ;;
    native) cpu=$(uname -m) debian_cpu= ;;
  esac
  rust_target=$cpu-unknown-linux-gnu
  [ "$1" != native ] || rust_target=$(rustc --print host-tuple)
  # A folder for each, because the architectures have different versions of Rust and are built side by side.
  cargo_folder=target/package/cargo/$cpu
  # shellcheck disable=SC2034 # for the scripts that source this one
  built=$cargo_folder/$cpu-unknown-linux-gnu/dist
  out=$2
  root=$out/root
  doc=$root/usr/share/doc/$package
}

# cross_cargo COMMAND ARGUMENT...: builds with the profile `dist` and the compilers of .ci/install, which link against an old glibc.
# No flag names the checkout, so the compiled dependencies stay valid if it is moved.
cross_cargo() (
  local gnu=$cpu-conda-linux-gnu target=${cpu}_unknown_linux_gnu sysroot flags=()
  export "CC_$target=$gnu-gcc" "AR_$target=$gnu-ar" "CARGO_TARGET_${target^^}_LINKER=$gnu-gcc"
  if [ "$cpu" = aarch64 ]; then
    export RUSTC=rustc-aarch64
    flags=(--ignore-rust-version) # Debian's Rust is some releases behind
  fi
  export RUSTFLAGS="--remap-path-prefix=$crates=/crates" CFLAGS="-ffile-prefix-map=$crates=/crates"
  # If the standard library's source is installed, rustc names it in panic messages.
  sysroot=$("${RUSTC:-rustc}" --print sysroot)
  [ ! -d "$sysroot/lib/rustlib/src/rust" ] || RUSTFLAGS+=" --remap-path-prefix=$sysroot=/rust"
  cargo "$1" --locked --profile dist --target "$cpu-unknown-linux-gnu" --target-dir "$cargo_folder" "${flags[@]}" "${@:2}"
)

fail() { echo "$0: $*" >&2 && exit 1; }

# Prints the newest version of glibc that any of these programs needs.
needed_glibc() { readelf --wide --version-info "$@" | grep -oP 'Name: GLIBC_\K[0-9.]+' | sort -V | tail -n 1; }

# Fails if one of these programs has an RPATH, or if any of the package's files names a folder of this build.
check_for_paths() {
  local program dynamic path found
  for program in "$@"; do
    dynamic=$(readelf --dynamic "$program")
    [[ $dynamic = *'(NEEDED)'* ]] || fail "$program is not a dynamically linked program"
    if grep -E '\((RPATH|RUNPATH)\)' <<< "$dynamic"; then fail "$program has an RPATH"; fi
  done
  # The checkout's name alone could be a part of any path, such as /src.
  for path in "$PWD"/{target,src,crates}/ "$crates"/{registry,git}/ "$(rustc --print sysroot)/lib/rustlib/"; do
    found=$(find "$root" -type f -exec gzip --decompress --stdout --force {} + | { grep -acF "$path" || true; })
    [ "$found" = 0 ] || fail "a file in $root contains the path $path"
  done
}

# Lists all packages that have been built. The names have no folder, as after a download.
write_checksums() (
  cd target/package || exit
  shopt -s nullglob
  sha256sum {.,arm64,kafka}/*.{deb,rpm} | sed 's|  .*/|  |' > SHA256SUMS
)

put() { install -D -m "${3:-644}" "$1" "$root/$2"; }

# The modes in a clone depend on its owner's umask, and its folders may pass on a setgid bit.
set_modes() { chmod -R u=rwX,go=rX,g-s "$root"; }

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
  packaging/list-notices "$1" "$rust_target" > "$doc/libraries" || fail "the notices of the libraries are incomplete"
  gzip -9n "$doc"/{changelog,changelog.Debian,libraries}
}

# $1 lists dependencies, and $2 recommended packages. Debian 10 calls libgcc-s1 libgcc1.
build_deb() {
  local newline=$'\n' compression=--threads-max=1
  [ -z "$prebuilt" ] || compression=-z1
  set_modes
  mkdir "$root/DEBIAN"
  cat > "$root/DEBIAN/control" <<END
Package: $package
Version: $version-1
Architecture: ${debian_cpu:-$(dpkg --print-architecture)}
Maintainer: $maintainer
Section: net
Priority: optional
Installed-Size: $(find "$root/usr" -type f -printf '%s\n' | awk '{ kib += int($1 / 1024) + 1 } END { print kib }')
Depends: $1, libgcc-s1 | libgcc1, systemd${2:+${newline}Recommends: $2}
Description: $summary
 ${description//$newline/$newline }
END
  (cd "$root" && find usr -type f | sort | xargs -d '\n' md5sum) > "$root/DEBIAN/md5sums"
  [ ! -e "$scripts"/before-install ] || install -m 755 "$scripts"/before-install "$root/DEBIAN/preinst"
  install -m 755 "$scripts"/after-install "$root/DEBIAN/postinst"
  install -m 755 "$scripts"/before-removal "$root/DEBIAN/prerm"
  install -m 755 "$scripts"/after-removal "$root/DEBIAN/postrm"
  dpkg-deb --root-owner-group -Zxz "$compression" --build "$root" "$out"
  rm -r "$root/DEBIAN"
}

# $1 lists further tags to ignore.
lint_deb() {
  # The scripts call systemctl themselves, since an rpm has no Debian helpers. The other rule is for Debian's own archive.
  lintian --allow-root --fail-on error,warning \
    --suppress-tags "maintainer-script-calls-systemctl,initial-upload-closes-no-bugs,$1" "$out/$package"_*.deb
}

# $1 lists dependencies, and $2 recommended packages.
build_rpm() {
  rm "$doc/changelog.Debian.gz"
  set_modes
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
cp -a "$PWD/$root/." "%{buildroot}"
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
  rpmbuild -bb --quiet --target "$cpu" --define "_topdir $PWD/$out/rpmbuild" --define "_rpmdir $PWD/$out" \
    --define '_rpmfilename %{NAME}-%{VERSION}-%{RELEASE}.%{ARCH}.rpm' \
    --define '__os_install_post %{nil}' --define '_build_id_links none' \
    --define '_buildhost onceward' --define 'use_source_date_epoch_as_buildtime 1' \
    --define 'clamp_mtime_to_source_date_epoch 1' "$out/$package.spec"
}
