namespace OpSync.Storage.Payloads;

/// <summary>The location of a block's wire bytes.</summary>
/// <param name="File">File number, 1 or more; 0 for a block that an older version stored inline in the index.</param>
/// <param name="Offset">Offset of the first wire byte.</param>
internal readonly record struct PayloadLocation(int File, long Offset, int Length);
