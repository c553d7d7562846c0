namespace OpSync.Storage.Payloads;

/// <summary>Where the wire bytes of a block lie.</summary>
/// <param name="File">Number of the file, 1 or more; 0 for a block that an older version stored in its row of the index.</param>
/// <param name="Offset">Of the first wire byte.</param>
internal readonly record struct PayloadLocation(int File, long Offset, int Length);
