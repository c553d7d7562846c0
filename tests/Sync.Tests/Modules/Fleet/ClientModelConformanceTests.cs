using System.Globalization;
using System.IO.Compression;
using System.Text.Json;
using OpSync.Codec.Json;
using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Driving;
using OpSync.SimulationKit.Fleet;
using OpSync.TestKit;

namespace OpSync.Sync.Tests.Modules.Fleet;

/// <summary>Replays tests/Vectors/engine-sequences, whose README explains the steps and the names of the blocks.</summary>
public sealed class ClientModelConformanceTests
{
    private const ulong PreloadedHead = 300;

    /// <summary>The first block of each branch, all of which leave branch a.</summary>
    private static readonly Dictionary<char, ulong> FirstBlocks = new()
    {
        ['b'] = 299,
        ['c'] = 290,
        ['d'] = 270,
        ['e'] = 250,
        ['f'] = 100,
        ['x'] = 301,
        ['w'] = 303,
    };

    [Theory]
    [InlineData("op-geth", ClientKind.Geth, null, 41)]
    [InlineData("op-reth", ClientKind.Reth, null, 41)]
    [InlineData("op-reth-pruned", ClientKind.Reth, 64UL, 21)]
    internal void Model_returns_the_recorded_responses_and_heads(string file, ClientKind kind, ulong? states, int sequences)
    {
        JsonElement[][] recorded = [.. Read(file).GroupBy(static s => s.Member("sequence").Text()).Select(Enumerable.ToArray)];
        Assert.Equal(sequences, recorded.Length);

        string[] mismatches = [.. recorded.Select(steps => FindMismatch(steps, kind, states)).OfType<string>()];
        Assert.True(mismatches.Length == 0, string.Join('\n', mismatches));
    }

    /// <summary>Repeated recordings of op-reth differ in these two cases, and a file shows only one outcome of each.</summary>
    [Theory]
    [InlineData("new d270; fcu d270 0 0", "d270 a280", "d270 ")]
    [InlineData("new c290; fcu c290 0 0; fcu a300 0 0", "a300 a280", "c290 a280")]
    public void Seeds_draw_both_outcomes_of_a_race_with_the_background_write(string steps, string one, string other)
    {
        HashSet<string> outcomes = [];
        for (int seed = 0; seed < 20; seed++)
        {
            ClientModel client = new EngineWorld(kind: ClientKind.Reth, seed: seed).Engine;
            ClientModel model = Start(ClientKind.Reth, client.Chance);
            model.Clock = static () => default;
            foreach (string step in $"fcu a300 a280 a260; {steps}".Split("; ")) Call(model, step.Split(' '));
            outcomes.Add($"{NameOf(model.Head)} {NameOf(model.Safe)}");
        }

        Assert.Equivalent(new[] { one, other }, outcomes, strict: true);
    }

    /// <summary>Returns the first step that the model cannot reproduce with either outcome of a race, or null.</summary>
    private static string? FindMismatch(JsonElement[] steps, ClientKind kind, ulong? states)
    {
        HashSet<int> flipped = [];
        while (Replay(steps, kind, states, flipped) is var (index, mismatch))
        {
            if (!flipped.Add(index)) return mismatch;
        }

        return null;
    }

    /// <param name="flipped">The steps whose race has the second outcome.</param>
    private static (int Index, string Mismatch)? Replay(JsonElement[] steps, ClientKind kind, ulong? states, HashSet<int> flipped)
    {
        int index = 0;
        DateTimeOffset now = default;
        ClientModel model = Start(kind, () => flipped.Contains(index));
        model.KeepsStates = states;
        model.Clock = () => now;
        for (; index < steps.Length; index++)
        {
            JsonElement step = steps[index];
            string sequence = step.Member("sequence").Text()!;
            string[] words = step.Member("step").Text()!.Split(' ');
            NodeRpcResponse? response = words[0] is "new" or "fcu" ? Call(model, words) : null;

            // How many blocks a kill loses is an input of the model.
            if (words[0] == "kill") model.Restart((int)(model.Head.Number - Block(step.Member("latest").Text()!).Number));
            if (words[0] == "restart") model.Restart(lost: 0);
            if (words[0] == "wait") now += TimeSpan.FromSeconds(3);
            if (words[0] == "fcu" && sequence.StartsWith("random", StringComparison.Ordinal)) now += TimeSpan.FromSeconds(1);

            string expected = Describe(step, kind);
            string actual = Describe(response, model, kind);
            if (actual != expected) return (index, $"{sequence}, step {index}: {actual}, expected {expected}");
        }

        return null;
    }

    private static ClientModel Start(ClientKind kind, Func<bool> chance)
    {
        ClientModel model = new(Block('a', 0), kind) { Chance = chance };
        model.Bad.Add(Block("x301").Hash);
        model.BadWithdrawals.Add(Block("w303").Hash);
        for (ulong number = 1; number <= PreloadedHead; number++)
        {
            model.NewPayload(Block('a', number), Block('a', number - 1).Hash);
            model.Choose(Block('a', number), null, null);
        }

        model.Restart(lost: 0);
        return model;
    }

    private static NodeRpcResponse Call(ClientModel model, string[] words)
    {
        BlockId block = Block(words[1]);
        if (words[0] == "fcu") return model.Choose(block, Tag(words[2]), Tag(words[3]));
        char branch = words[1][0];
        bool isFirst = FirstBlocks.GetValueOrDefault(branch) == block.Number;
        return model.NewPayload(block, Block(isFirst ? 'a' : branch, block.Number - 1).Hash);

        static BlockId? Tag(string name) => name == "0" ? null : Block(name);
    }

    private static string Describe(JsonElement step, ClientKind kind)
    {
        string result = step.Member("status").Text() ?? step.Member("error").Member("code").ToString();
        bool isSyncing = kind == ClientKind.Reth && step.Member("syncing").GetBoolean();
        return $"{result} {Classify(step.Member("message").Text())} [{step.Member("latest").Text()} {step.Member("safe").Text()} "
            + $"{step.Member("finalized").Text()}] syncing {isSyncing}";
    }

    private static string Describe(NodeRpcResponse? response, ClientModel model, ClientKind kind)
    {
        string? result = response?.Status == NodeStatusCode.BadHeads ? "-38002" : response?.Status.ToString().ToUpperInvariant();
        string? reason = response?.Status == NodeStatusCode.Invalid ? response.Text : null;
        bool isSyncing = kind == ClientKind.Reth && model.Progress is not null;
        return $"{result} {Classify(reason)} [{NameOf(model.Head)} {NameOf(model.Safe)} {NameOf(model.Finalized)}] "
            + $"syncing {isSyncing}";
    }

    /// <summary>The driver acts on two reasons for INVALID, so the model must give those literally.</summary>
    private static string? Classify(string? reason) => reason switch
    {
        null => null,
        _ when reason.Contains("pruned", StringComparison.Ordinal) => reason,
        _ when reason.Contains("previously", StringComparison.Ordinal) => reason,
        _ => "wrong root",
    };

    private static BlockId Block(string name) =>
        name == "?" ? Block('?', PreloadedHead) : Block(name[0], ulong.Parse(name.AsSpan(1), CultureInfo.InvariantCulture));

    private static BlockId Block(char branch, ulong number)
    {
        Span<byte> hash = stackalloc byte[32];
        hash[0] = (byte)branch;
        BitConverter.TryWriteBytes(hash[1..], number);
        return new BlockId(number, new Hash32(hash));
    }

    private static string? NameOf(BlockId? block) => block is { } id ? $"{(char)id.Hash.Bytes[0]}{id.Number}" : null;

    private static IEnumerable<JsonElement> Read(string file)
    {
        string path = RepositoryRoot.Combine("tests", "Vectors", "engine-sequences", $"{file}.jsonl.gz");
        using StreamReader reader = new(new GZipStream(File.OpenRead(path), CompressionMode.Decompress));
        while (reader.ReadLine() is { } line) yield return JsonElement.Parse(line);
    }
}
