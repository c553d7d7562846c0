# A read-only token for the sidecars.
tokens:
  reader: { secretName: opsync-reader }
