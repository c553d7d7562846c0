using OpSync.EndToEnd.Kit;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

[assembly: AssemblyFixture(typeof(SharedChains))]

namespace OpSync.EndToEnd.Kit;

/// <summary>Chains shared by many tests. Each is created and served on first use, and no test modifies it.</summary>
public sealed class SharedChains : Fixture
{
    private const int SmallBlocks = 1_000;
    private const int SmallBlocksLong = 4_000;

    private readonly TempDirectory _temp = new();
    private readonly Lazy<Task<ServedChain>> _small, _mainnet;

    public SharedChains()
    {
        _small = new(MakeSmallAsync);
        _mainnet = new(MakeMainnetAsync);
    }

    /// <summary>True in the long test run.</summary>
    internal static bool IsLong { get; } = Environment.GetEnvironmentVariable("OPSYNC_LONG") == "1";

    /// <summary>A generated chain of 1 kB blocks, starting at block 1.</summary>
    internal Task<ServedChain> SmallAsync() => _small.Value;

    /// <summary>Six real blocks of OP Mainnet.</summary>
    internal Task<ServedChain> MainnetAsync() => _mainnet.Value;

    /// <summary>The real blocks of <see cref="MainnetAsync"/>.</summary>
    internal RealBlocks MainnetBlocks { get; } = RealBlocks.Load("op-mainnet", 109279674, 109279679);

    /// <summary>Export file of the real blocks.</summary>
    internal string MainnetArchive => _temp["mainnet.opsync"];

    /// <summary>Creates a separate data directory with the real blocks, for tests that modify or inspect files.</summary>
    internal async Task ImportMainnetAsync(string directory)
    {
        await MainnetAsync();
        (await Opsync.RunAsync(
            "import", MainnetArchive, "--network", "op-mainnet", "--anchor", MainnetBlocks.Anchor, "--data-dir", directory))
            .ExpectExit(0);
    }

    protected override async ValueTask StopAsync()
    {
        foreach (Lazy<Task<ServedChain>> chain in new[] { _small, _mainnet })
        {
            if (chain is { IsValueCreated: true, Value.IsCompletedSuccessfully: true })
                await (await chain.Value).Server.DisposeAsync();
        }

        _temp.Dispose();
    }

    private async Task<ServedChain> MakeSmallAsync()
    {
        int blocks = IsLong ? SmallBlocksLong : SmallBlocks;
        string[] names = ["--rollup", _temp["rollup.json"]];
        string made = (await Opsync.RunAsync(
            ["demo-chain", .. names, "--data-dir", _temp["small"], "--blocks", $"{blocks}", "--profile", "small"]))
            .ExpectExit(0).Output;
        return new ServedChain(
            names, _temp["small"], 1, (ulong)blocks, made.Split(' ')[0],
            await Server.StartAsync([.. names, "--data-dir", _temp["small"]]));
    }

    private async Task<ServedChain> MakeMainnetAsync()
    {
        string[] names = ["--network", "op-mainnet"];
        await MainnetBlocks.WriteArchiveAsync(MainnetArchive);
        (await Opsync.RunAsync(
            ["import", MainnetArchive, .. names, "--anchor", MainnetBlocks.Anchor, "--data-dir", _temp["mainnet"]]))
            .ExpectExit(0);
        return new ServedChain(
            names, _temp["mainnet"], 109279674, 109279679, MainnetBlocks.Anchor,
            await Server.StartAsync([.. names, "--data-dir", _temp["mainnet"]]));
    }
}
