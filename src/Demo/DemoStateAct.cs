using System.Globalization;
using System.Text.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.StateTrie;
using OpSync.Demo.Samples;
using OpSync.Storage;
using OpSync.Sync.Storing;

namespace OpSync.Demo;

/// <summary>
/// An act of <see cref="DemoTour"/>: a service syncs the state of a block from another service and serves queries from it.
/// </summary>
internal static class DemoStateAct
{
    private const int Leaves = 10_000;
    private const int AppendMax = 4_096;

    /// <returns>False on timeout.</returns>
    public static async Task<bool> PlayAsync(string directory, CancellationToken cancellationToken)
    {
        Print($"Act 4: sync the world state of a block");
        SampleState state = new(Leaves);
        (StateItemKey Key, byte[] Bytes)[] items = [.. state.Items()];
        Hash32 root = items[^1].Key.Hash;
        SampleChain chain = new(new SampleChainOptions { Profile = SampleProfile.Small, StateRoot = root });
        SampleBlock block = chain.Blocks(1).Single();
        string rollup = Path.Combine(directory, "state.json");
        string serverDir = Path.Combine(directory, "giving");
        await File.WriteAllBytesAsync(rollup, RollupConfig.Write(chain.Spec), cancellationToken);
        await using (DataDirectory first = await CreateStoreAsync(serverDir, chain, block, cancellationToken))
            await FillAsync(first.OpenTrie(TrieLinks.Below), new StateRoot(block.Facts.Id, root), items, cancellationToken);
        using DemoProcess service = DemoProcess.Start(
            directory, "serve", "--rollup", rollup, "--data-dir", serverDir, "--listen", "/ip4/127.0.0.1/tcp/0");
        string address = await service.ReadLineAsync(cancellationToken);
        Print($"  A service has a block and its state: {state.Accounts:N0} accounts, {state.Slots:N0} storage slots.");

        string clientDir = Path.Combine(directory, "taking");
        await using (await CreateStoreAsync(clientDir, chain, block, cancellationToken))
        {
            // Only stores the block. The next command opens the directory itself.
        }

        JsonElement report = await DemoProcess.RunAsync(
            directory, cancellationToken, "state", "fetch", "--rollup", rollup, "--data-dir", clientDir,
            "--block", block.Facts.Id.ToString(), "--peer", address);
        if (!report.TryGetProperty("state", out JsonElement status) || status.GetString() != "complete")
        {
            Print($"  The state sync did not complete: {report}");
            return false;
        }

        DateTimeOffset began = report.GetProperty("began").GetDateTimeOffset();
        double seconds = (report.GetProperty("ended").GetDateTimeOffset() - began).TotalSeconds;
        long fetched = report.GetProperty("items").GetInt64();
        Print($"  A second service with only the block fetched {fetched:N0} trie nodes and bytecodes in {seconds:F1} s.");
        Print($"  Each was verified by its hash, starting from the state root in the block header.");
        await using DataDirectory store = DataDirectory.OpenReader(clientDir);
        Address account = SampleState.AddressOf(state.Accounts - 1);
        (UInt256 balance, int nodes) = await ProveAsync(store.OpenTrie(TrieLinks.Below), root, account, cancellationToken);
        Print($"  The balance of {account} is {balance} wei, with a proof of {nodes} nodes.");
        return true;
    }

    private static async Task<DataDirectory> CreateStoreAsync(
        string path, SampleChain chain, SampleBlock block, CancellationToken cancellationToken)
    {
        DataDirectory store = DataDirectory.OpenWriter(path, ChainIdentity.Of(chain.Spec));
        BlockInfo facts = block.Facts;
        StoredBlock stored = new(facts.Number, facts.Hash, facts.ParentHash, facts.Timestamp, block.ToWire());
        await store.Blocks.AppendAsync([new AppendItem(stored, TrustRank.Configured)], cancellationToken);
        return store;
    }

    private static async Task FillAsync(
        ITrieStore store, StateRoot root, (StateItemKey Key, byte[] Bytes)[] items, CancellationToken cancellationToken)
    {
        await store.WantRootAsync(root, cancellationToken);
        foreach ((StateItemKey Key, byte[] Bytes)[] part in items.Chunk(AppendMax))
        {
            await store.AppendAsync(
                [
                    .. part.Select(
                        i => new TrieItem(i.Key.StoreKey, i.Bytes, i.Key.IsCode ? TrieItemKind.Code : TrieItemKind.Node))
                ],
                cancellationToken);
        }

        await store.AddRootAsync(root, cancellationToken);
    }

    private static async Task<(UInt256 Balance, int Nodes)> ProveAsync(
        ITrieStore store, Hash32 root, Address account, CancellationToken cancellationToken)
    {
        AccountProof proof = new(root, account, []);
        int nodes = 0;
        for (; proof.NeededNodes is [var next, ..]; nodes++)
        {
            if ((await store.GetAsync([next], cancellationToken))[0] is not { } node || !proof.TryAdvance(next, node))
                throw new IOException($"Trie node {next} is missing from the synced state.");
        }

        return (proof.Account!.Value.Balance, nodes);
    }

    private static void Print(FormattableString text) => DemoTour.Print(text.ToString(CultureInfo.InvariantCulture));
}
