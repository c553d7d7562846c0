using System.IO.Compression;
using System.Text.Json;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Modules.Heads.ForkChoice;
using OpSync.Modules.Heads.SourceReports;
using OpSync.SimulationKit.Following;
using OpSync.TestKit;

namespace OpSync.Sync.Tests.Modules.Heads.ForkChoice.Derivation;

/// <summary>A file of tests/Vectors/sync-status or tests/Vectors/safe-head, whose READMEs describe the format.</summary>
internal sealed class SyncStatusRecording
{
    private readonly L2BlockRef _canonicalTip;

    /// <param name="window">The sequencing window in L1 blocks.</param>
    /// <param name="reference">The node whose last block defines the canonical chain.</param>
    public SyncStatusRecording(
        string name, ulong window, string reference = "sequencer", string folder = "sync-status", ulong altDaWindow = 0)
    {
        JsonElement[] lines = [.. ReadLines(name, folder)];
        foreach (JsonElement line in lines)
        {
            if (line.TryGetProperty("block", out JsonElement block)) AddBlock(block);
        }

        L2BlockRef genesis = Blocks.Keys.Single(static b => b.Id.Number == 0);
        ChainSpec chain =
            new(901, genesis.Id, genesis.Timestamp, default, ForkSchedule.FromGenesis(Fork.Lagoon), new BlockTime(0, 2_000))
            {
                BatchWindow = window,
                SequencingWindow = Math.Max(window, altDaWindow),
                AltDaWindow = altDaWindow,
            };
        Tree = new BlockTree(chain);
        foreach (L2BlockRef block in Blocks.Keys) Tree.Add(block);
        foreach (JsonElement line in lines) AddPoll(line);
        _canonicalTip = Polls.FindLast(p => p.Node == reference).Status.UnsafeL2;
    }

    public BlockTree Tree { get; }

    public Dictionary<L2BlockRef, BlockContent> Blocks { get; } = [];

    public List<(long Time, string Node, SyncStatus Status, SafeHeadRecord? Proof)> Polls { get; } = [];

    public static IEnumerable<JsonElement> ReadLines(string name, string folder = "sync-status")
    {
        string path = RepositoryRoot.Combine("tests", "Vectors", folder, $"{name}.jsonl.gz");
        using StreamReader reader = new(new GZipStream(File.OpenRead(path), CompressionMode.Decompress));
        while (reader.ReadLine() is { } text) yield return JsonElement.Parse(text);
    }

    public bool IsCanonical(BlockId block) => Tree.Ancestor(_canonicalTip, block.Number).Id == block;

    private void AddBlock(JsonElement json)
    {
        BlockId id = new(json.GetProperty("number").GetUInt64(), Hash32.Parse(json.GetProperty("hash").GetString()!));
        Hash32 parent = Hash32.Parse(json.GetProperty("parentHash").GetString()!);
        BlockContent content =
            json.GetProperty("transactions").GetInt32() == 1 ? BlockContent.Deposits : BlockContent.Transactions;
        if (json.TryGetProperty("executingMessage", out JsonElement flag) && flag.GetBoolean())
            content = BlockContent.ExecutingMessage;
        BlockId? origin = json.Member("l1Origin").Number() is { } number ? new BlockId(number, default) : null;
        Blocks[new L2BlockRef(id, parent, json.GetProperty("timestamp").GetUInt64(), origin, 0)] = content;
    }

    private void AddPoll(JsonElement json)
    {
        if (SyncStatus.Read(json.Member("syncStatus"), out SyncStatus? status) is not null || !status!.HasHeads) return;
        SafeHeadRecord? proof = null;
        if (json.TryGetProperty("safeHeadAtL1Block", out JsonElement call)
            && SafeHeadRecord.FindL1Height(status, Tree.Chain) is { } height)
        {
            Assert.Equal(height, call.GetProperty("height").GetUInt64());
            proof = SafeHeadRecord.Read(call.Member("result"), height);
        }

        Polls.Add((json.GetProperty("time").GetInt64(), json.GetProperty("node").GetString()!, status, proof));
    }
}
