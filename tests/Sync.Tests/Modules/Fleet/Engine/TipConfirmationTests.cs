using OpSync.Codec.Primitives;
using OpSync.Modules.Heads.Tip;
using OpSync.Sync.Storing;

namespace OpSync.Sync.Tests.Modules.Fleet.Engine;

/// <summary>Without a source or a working store, only signed blocks can confirm the stored chain.</summary>
public sealed class TipConfirmationTests
{
    private const int Old = 1, New = 2, Unseen = 3, ForkPoint = 3;

    [Theory]
    [InlineData(New, 7, New, 2, true)]       // gossip extends the stored top
    [InlineData(New, 9, Old, 6, true)]       // the chain has halted after a reorg that the client missed
    [InlineData(Old, 6, New, 5, false)]      // the store has missed the reorg
    [InlineData(New, 9, Unseen, 8, false)]   // gossip may have missed a later reorg
    public void Stored_top_is_confirmed_only_by_the_latest_branch(int stored, int top, int client, int head, bool isConfirmed)
    {
        TipBuffer tip = new();
        tip.SetView(new ForkChoiceView(Id(stored, top), Id(stored, top - 1).Hash, Id(stored, top), []));
        for (int number = 1; number <= 6; number++) tip.Add(Block(Old, number));
        for (int number = 1; number <= 9; number++) tip.Add(Block(New, number));

        Assert.Equal(isConfirmed, tip.Confirms(Id(stored, top), Id(client, head)));
    }

    private static StoredBlock Block(int branch, int number) =>
        new((ulong)number, Id(branch, number).Hash, Id(branch, number - 1).Hash, 0, default);

    private static BlockId Id(int branch, int number)
    {
        byte[] hash = new byte[32];
        hash[0] = (byte)(number > ForkPoint ? branch : Old);
        hash[1] = (byte)number;
        return new BlockId((ulong)number, new Hash32(hash));
    }
}
