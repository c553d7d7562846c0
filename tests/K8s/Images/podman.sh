# Defines "pod": Podman with its storage in $work.
export CONTAINERS_CONF=$work/containers.conf
# The defaults require systemd's cgroups, and limits above those of this shell.
cat >"$CONTAINERS_CONF" <<'END'
[containers]
default_ulimits = ["nofile=4096:4096", "nproc=4096:4096"]
[engine]
runtime = "runc"
cgroup_manager = "cgroupfs"
END
# Podman schedules health checks through systemd, and logs an error each time that systemd is missing.
pod() { podman --log-level fatal --root "$work/images" --runroot "$work/run" --storage-driver overlay "$@"; }
