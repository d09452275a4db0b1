# Packages the files that packaging/build has staged, without changing them.
%global debug_package %{nil}
%global __os_install_post %{nil}
%global _build_id_links none
# The rpm of RHEL 7 cannot read zstd.
%global _binary_payload w6.gzdio
%global _buildhost localhost
%global use_source_date_epoch_as_buildtime 1
%global clamp_mtime_to_source_date_epoch 1

Name: krescue
Version: @VERSION@
Release: 1
Summary: Recovery and storage console for Kafka broker hosts
License: Apache-2.0
AutoReqProv: no
Requires: glibc >= @GLIBC@

%description
krescue shows whether a Kafka broker is safe to start and what Kafka would
delete, recovers its log dirs offline, and frees a full disk. It needs no Java.

%install
mkdir -p %{buildroot}
cp -a %{staged}/usr %{buildroot}

%post -f %{postinst}

%files
%defattr(-, root, root, -)
/usr/bin/krescue
/usr/lib/systemd/system/krescue-metadata-backup.service
/usr/lib/systemd/system/krescue-metadata-backup.timer
/usr/lib/systemd/system/krescue-prescan.service
/usr/lib/systemd/system/krescue-recover.service
/usr/lib/systemd/system/krescue-verify-skipped.service
/usr/share/krescue
/usr/share/bash-completion/completions/krescue
/usr/share/fish/vendor_completions.d/krescue.fish
/usr/share/zsh/site-functions/_krescue
%doc /usr/share/man/man1/krescue*.1.gz
%doc /usr/share/doc/krescue
