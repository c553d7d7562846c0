using System.Formats.Tar;
using OpSync.Cli.Backup;
using Xunit;

namespace OpSync.Cli.Tests.Backup;

/// <summary>A corrupt tar header in a backup is detected, and a valid one is accepted.</summary>
public sealed class CheckedTarTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Any_changed_header_byte_is_detected()
    {
        byte[] tar = await WriteAsync();
        Assert.Equal([("blocks.db", 700L), ("\u00e4/identity.key", 0L), ("last", 512L)], await ReadAsync(tar));
        int header = tar.AsSpan().LastIndexOf("blocks.db"u8);   // the PAX extended header comes first
        for (int i = 0; i < 512; i++)
        {
            byte[] changed = [.. tar];
            changed[header + i] ^= 1;
            await Assert.ThrowsAnyAsync<InvalidDataException>(() => ReadAsync(changed));
        }
    }

    private static async Task<byte[]> WriteAsync()
    {
        using MemoryStream target = new();
        await using (TarWriter writer = new(target, TarEntryFormat.Pax, leaveOpen: true))
        {
            (string, int)[] files = [("blocks.db", 700), ("\u00e4/identity.key", 0), ("last", 512)];
            foreach ((string name, int length) in files)
            {
                PaxTarEntry entry = new(TarEntryType.RegularFile, name) { DataStream = new MemoryStream(new byte[length]) };
                await writer.WriteEntryAsync(entry, Token);
            }
        }

        return target.ToArray();
    }

    private static async Task<List<(string Name, long Length)>> ReadAsync(byte[] tar)
    {
        List<(string, long)> files = [];
        await using TarReader reader = new(new CheckedTar(new MemoryStream(tar)));
        while (await reader.GetNextEntryAsync(copyData: false, Token) is { } entry) files.Add((entry.Name, entry.Length));
        return files;
    }
}
