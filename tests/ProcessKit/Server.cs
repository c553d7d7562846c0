using System.Diagnostics;
using System.Runtime.InteropServices;
using OpSync.TestKit;
using Xunit;

namespace OpSync.ProcessKit;

/// <summary>An <c>opsync serve</c> in a process of its own.</summary>
internal sealed class Server : IAsyncDisposable
{

    private readonly Process _process;

    private Server(Process process, string address, string? enode)
    {
        Enode = enode;
        _process = process;
        Address = address;
        Errors = process.StandardError.ReadToEndAsync();
    }

    /// <summary>The process's stderr output, available after it exits.</summary>
    public Task<string> Errors { get; }

    /// <summary>Full multiaddr with the peer id.</summary>
    public string Address { get; }

    /// <summary>The enode URL for execution clients; null for a demo peer.</summary>
    public string? Enode { get; }

    /// <summary>The peer id of <see cref="Address"/>.</summary>
    public string PeerId => Address[(Address.LastIndexOf('/') + 1)..];

    public static Task<Server> StartAsync(params string[] arguments) =>
        StartAsync(Opsync.Start(["serve", "--listen", "/ip4/127.0.0.1/tcp/0", "--serve-rate", "5000", .. arguments]),
            isServe: true);

    /// <summary>Starts a demo peer without rate limits.</summary>
    public static Task<Server> StartHonestAsync(params string[] arguments) =>
        StartAsync(Opsync.Start(["demo-peer", "--role", "Honest", .. arguments]));

    /// <summary>Starts a demo peer that serves forged blocks and headers.</summary>
    public static Task<Server> StartLyingAsync(params string[] arguments) =>
        StartAsync(Opsync.Start(["demo-peer", "--role", "Lying", .. arguments]));

    private static async Task<Server> StartAsync(Process process, bool isServe = false)
    {
        string? address = await process.StandardOutput.ReadLineAsync().WaitAsync(TestTime.Max);
        if (address is null) Assert.Fail("serve ended: " + await process.StandardError.ReadToEndAsync());
        string? enode = isServe ? await process.StandardOutput.ReadLineAsync().WaitAsync(TestTime.Max) : null;
        return new Server(process, address, enode);
    }

    /// <summary>SIGTERM; returns the exit code.</summary>
    public async Task<int> StopAsync()
    {
        await Opsync.SignalAsync(_process, PosixSignal.SIGTERM);
        await _process.WaitForExitAsync().WaitAsync(TestTime.Max);
        return _process.ExitCode;
    }

    /// <summary>Kills the process and waits for it to exit, because its directory may be deleted next.</summary>
    public async ValueTask DisposeAsync()
    {
        if (!_process.HasExited) _process.Kill(entireProcessTree: true);
        await _process.WaitForExitAsync();
        _process.Dispose();
    }
}
