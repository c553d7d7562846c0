using OpSync.Cli.Blocks;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Model;
using OpSync.Storage;
using OpSync.Sync.Storing;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cli.Tests.Blocks;

public sealed class ExportTests : IDisposable
{
    private const ulong Last = 400;

    private static readonly ChainSpec Chain = Networks.OpSepolia;

    private readonly TempDirectory _temp = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _temp.Dispose();

    /// <summary>Pages from different branches would produce a file that cannot be imported.</summary>
    [Fact]
    public async Task Reading_blocks_for_export_fails_if_a_reorg_happens_between_two_batches()
    {
        await using DataDirectory directory = DataDirectory.OpenWriter(_temp["data"], ChainIdentity.Of(Chain));
        await directory.Blocks.AppendAsync([.. Branch(1, 1, Last)], Token);
        AppendItem[] other = [.. Branch(2, 200, Last)];
        await directory.Blocks.AppendAsync(other, Token);
        Cli.CommandFailedException left = await Assert.ThrowsAsync<Cli.CommandFailedException>(async () =>
        {
            ulong next = 1;
            await foreach (StoredBlock block in LinkedBlocks.ReadAsync(Chain, directory.Blocks, new BlockRange(1, Last), Token))
            {
                Assert.Equal(next++, block.Number);
                if (block.Number > 1) continue;
                Assert.True(await directory.Blocks.SetCanonicalAsync(
                    [.. other.Select(static i => i.Block.Id)], TrustRank.Signed, Token));
            }
        });
        Assert.Contains("was reorged out", left.Message, StringComparison.Ordinal);
    }

    private static IEnumerable<AppendItem> Branch(byte branch, ulong first, ulong last)
    {
        for (ulong n = first; n <= last; n++)
        {
            StoredBlock block = new(n, Hash(branch, n), Hash(branch, n - 1), n, new byte[10]);
            yield return new AppendItem(block, TrustRank.Signed);
        }
    }

    /// <summary>The second branch diverges from the first after block 199.</summary>
    private static Hash32 Hash(byte branch, ulong number)
    {
        byte[] bytes = new byte[Hash32.Size];
        BitConverter.TryWriteBytes(bytes, number + 1);
        bytes[^1] = number < 200 ? (byte)1 : branch;
        return new Hash32(bytes);
    }
}
