using System.Diagnostics;
using OpSync.TestKit;
using Xunit;

namespace OpSync.ProcessKit;

/// <summary>The demo sequencer in a separate process. It produces blocks on schedule, serves them and gossips them.</summary>
/// <remarks>It serves old blocks like another OpSync instance. For a current op-node, use <see cref="LiveChain"/>.</remarks>
internal sealed class Sequencer : IAsyncDisposable
{

    private readonly Process _process;
    private string[] _pace = [];

    private Sequencer(Process process, string rollup, string data, string address, string signer) =>
        (_process, Rollup, Data, Address, Signer) = (process, rollup, data, address, signer);

    /// <summary>The rollup configuration of its chain.</summary>
    public string Rollup { get; }

    /// <summary>Its data directory.</summary>
    public string Data { get; }

    /// <summary>Its multiaddr, including the peer ID.</summary>
    public string Address { get; }

    /// <summary>The address that its signatures recover to.</summary>
    public string Signer { get; }

    /// <summary>Starts the sequencer.</summary>
    /// <param name="directory">Directory for its files.</param>
    /// <param name="arguments">Additional arguments for <c>demo-sequencer</c>.</param>
    public static Task<Sequencer> StartAsync(string directory, params string[] arguments) =>
        RunAsync(Path.Combine(directory, "rollup.json"), Path.Combine(directory, "sequencer"), arguments);

    /// <summary>Simulates an L1 reorg: starts another sequencer whose chain diverges from the given height.</summary>
    public Task<Sequencer> GoBackAsync(ulong first) => RunAsync(Rollup, $"{Data}-{first}", ["--split-at", $"{first}", .. _pace]);

    private static async Task<Sequencer> RunAsync(string rollup, string data, params string[] arguments)
    {
        Process process = Opsync.Start(
            ["demo-sequencer", "--rollup", rollup, "--data-dir", data, "--profile", "small", .. arguments]);
        string? line = await process.StandardOutput.ReadLineAsync().WaitAsync(TestTime.Max);
        if (line is null) Assert.Fail("The sequencer ended: " + await process.StandardError.ReadToEndAsync());
        int pace = Array.IndexOf(arguments, "--block-ms");
        return new Sequencer(process, rollup, data, line.Split(' ')[0], line.Split(' ')[1])
        {
            _pace = pace < 0 ? [] : arguments[pace..(pace + 2)],
        };
    }

    /// <summary>Starts a service that follows it.</summary>
    public Task<Service> FollowAsync(string dataDir, params string[] arguments) =>
        Service.StartAsync(["--rollup", Rollup, "--peer", Address, "--signer", Signer, "--data-dir", dataDir, .. arguments]);

    public async ValueTask DisposeAsync()
    {
        _process.StandardInput.Close();
        using CancellationTokenSource timeout = new(TimeSpan.FromSeconds(5));
        await _process.WaitForExitAsync(timeout.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!_process.HasExited) _process.Kill(entireProcessTree: true);
        _process.Dispose();
    }
}
