# Replaces the programs of Debian that the maintainer scripts call, so that the RPM package can run the same scripts.

# Only the first installation enables units. systemd itself keeps the administrator's choice afterwards.
deb-systemd-helper() {
  [ "$1" != --quiet ] || shift
  case $1 in
    was-enabled) [ -z "$old_version" ] ;;
    debian-installed) return 1 ;;
    enable) systemctl --quiet --no-reload enable "$2" ;;
    mask) rm -f "/etc/systemd/system/multi-user.target.wants/$2" ;;
  esac
}

deb-systemd-invoke() {
  systemctl "$@"
}

invoke-rc.d() {
  systemctl "$2" "$1.service"
}
