using System.IO.Hashing;

namespace OpSync.Storage.Payloads;

/// <summary>Reads the records of a payload file in order.</summary>
internal static class PayloadScan
{
    /// <summary>
    /// Enumerates the records from an offset, each with its end offset. Stops at the first incomplete or corrupt record.
    /// </summary>
    /// <param name="filesId">ID of the index that the files belong to; see <see cref="PayloadWriter"/>.</param>
    public static IEnumerable<(PayloadEntry Entry, long End)> Read(string path, int file, long offset, long filesId)
    {
        using FileStream stream = new(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete, 1 << 16);
        stream.Position = offset;
        XxHash3 hash = new(filesId);
        byte[] head = new byte[PayloadRecord.HeadSize];
        while (stream.ReadAtLeast(head, head.Length, throwOnEndOfStream: false) == head.Length
            && PayloadRecord.TryReadHead(head, out int prefix, out int wire) && stream.Length - offset >= (long)prefix + wire)
        {
            byte[] record = new byte[prefix + wire];
            head.CopyTo(record, 0);
            stream.ReadExactly(record.AsSpan(head.Length));
            if (PayloadRecord.Read(record, prefix, file, offset, hash) is not { } entry) yield break;
            offset += record.Length;
            yield return (entry, offset);
        }
    }
}
