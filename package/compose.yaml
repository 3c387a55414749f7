# Runs btrmesh from an image that "docker load" or "podman load" has read. See containers.md in the manual.
services:
  btrmesh:
    image: localhost/btrmesh:latest
    pull_policy: never
    container_name: btrmesh
    restart: always
    stop_grace_period: 90s # runs need time to reach a checkpoint
    network_mode: host # for discovery, and for the host's name and addresses
    # pid: host # names the programs that block a rollback
    environment:
      BTRMESH_CONTAINER: btrmesh # the container_name, for hints
    volumes:
      # The directory in which the host mounts its pools and disks. Use the same path on both sides.
      - /mnt:/mnt:rslave
      # The keys and the database. To keep them in a pool, follow "Keep the state in a pool" in containers.md.
      - /var/lib/btrmesh:/var/lib/btrmesh
      - /etc/btrmesh:/etc/btrmesh:ro
      - /etc/localtime:/etc/localtime:ro
    read_only: true
    tmpfs: [/run, /tmp]
    security_opt: [no-new-privileges]
    cap_drop: [ALL]
    cap_add:
      # Snapshots and send streams
      - SYS_ADMIN
      - DAC_OVERRIDE
      - DAC_READ_SEARCH
      # The owners, modes, device nodes and file capabilities in replicas
      - CHOWN
      - FOWNER
      - FSETID
      - MKNOD
      - SETFCAP
      # SELinux labels that the host's policy lacks
      - MAC_ADMIN
      # A rollback finds the writers of files, and replaces immutable files
      - LEASE
      - SYS_PTRACE
      - LINUX_IMMUTABLE
      # The time limit of hooks
      - KILL
