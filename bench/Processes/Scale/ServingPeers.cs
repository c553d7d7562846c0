using OpSync.Codec.OpStack;
using OpSync.Libp2p.Identity;
using OpSync.TestKit;

namespace OpSync.Bench.Processes.Scale;

/// <summary>Processes of <c>opsync serve</c> that share a data directory, and have no rate limit.</summary>
internal sealed class ServingPeers : IDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly List<ChildProcess> _processes = [];

    public string Rollup => _directory["rollup.json"];

    public List<(string Address, int Port)> Listeners { get; } = [];

    public IEnumerable<string> Addresses => Listeners.Select(static l => l.Address);

    public async Task StartAsync(string program, StoredChain chain, int count)
    {
        await File.WriteAllBytesAsync(Rollup, RollupConfig.Write(chain.Spec));
        int[] ports = [.. Enumerable.Range(0, count).Select(static _ => FreePort.Find())];
        foreach (int port in ports)
        {
            using PeerIdentity identity = PeerIdentity.Create(KeyType.Secp256k1);
            await File.WriteAllBytesAsync(_directory[$"{port}.key"], identity.ExportKeyFile());
            string[] arguments =
            [
                "serve", "--rollup", Rollup, "--data-dir", chain.DataDir, "--key", _directory[$"{port}.key"],
                "--listen", $"/ip4/127.0.0.1/tcp/{port}", "--serve-rate", ScaleComparison.RateMax,
            ];
            _processes.Add(new ChildProcess(program, arguments));
        }

        foreach ((ChildProcess process, int port) in _processes.Zip(ports))
        {
            string? address = await process.Output.ReadLineAsync().WaitAsync(MeasuredProcess.PhaseTimeout);
            Listeners.Add((address ?? throw new IOException("A peer exited during its start."), port));
        }
    }

    public void Dispose()
    {
        foreach (ChildProcess process in _processes) process.Dispose();
        _directory.Dispose();
    }
}
