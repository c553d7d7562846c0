using OpSync.Codec.Primitives;
using OpSync.SimulationKit.Fleet;

namespace OpSync.GrainSimulationKit.WholeService;

/// <summary>Gives a client the blocks that it has when the run starts.</summary>
internal static class ClientDatabase
{
    /// <param name="events">The client's events. Without one about its database, it is at the tip.</param>
    public static void Fill(ClientModel client, TrueChain chain, ServiceEvent[] events)
    {
        ServiceEvent? old = Array.Find(events, static e => e.Kind == ServiceEventKind.OldDatabase);
        ulong head = chain.Tip.Number - Math.Min(chain.Tip.Number, (ulong)(old?.Size ?? 0));
        for (ulong number = 1; number <= head; number++) Import(client, chain.Blocks.IdAt(number));

        if (Array.Find(events, static e => e.Kind == ServiceEventKind.DeadDatabase) is { } dead)
            FinalizeDeadBranch(client, chain, length: 1 + (dead.Size % 100));
        else if (old is null)
            client.Choose(client.Head, chain.Safe, chain.Finalized);
    }

    /// <summary>Fills a client that is held behind the tip.</summary>
    public static void FillToFinalized(ClientModel client, TrueChain chain)
    {
        for (ulong number = 1; number <= chain.Finalized.Number; number++) Import(client, chain.Blocks.IdAt(number));
        client.Choose(client.Head, client.Head, client.Head);
    }

    private static void FinalizeDeadBranch(ClientModel client, TrueChain chain, int length)
    {
        client.SetHead(client.Head.Number - Math.Min(client.Head.Number, (ulong)length));
        BlockId first = chain.NewDeadChild(client.Head);
        Import(client, first);
        for (int i = 1; i < length; i++) Import(client, chain.NewDeadChild(client.Head));
        client.Choose(client.Head, safe: client.Head, finalized: first);
    }

    private static void Import(ClientModel client, BlockId block)
    {
        client.NewPayload(block, client.Head.Hash);
        client.Choose(block, null, null);
    }
}
