using System.Diagnostics;
using OpSync.TestKit;

namespace OpSync.Dashboard.Kit;

/// <summary>The dashboard with scripted API responses, each scenario under its own URL. See <c>Scenes/scenes.mjs</c>.</summary>
public sealed class Scenes : Fixture
{
    private Process? _server;

    public string? Address { get; private set; }

    /// <summary>Starts a script with node.</summary>
    internal static Process Run(params string[] arguments)
    {
        Skip.UnlessTool("node");
        return Process.Start(new ProcessStartInfo("node", arguments)
        {
            WorkingDirectory = RepositoryRoot.Combine("tests", "Dashboard"),
            RedirectStandardOutput = true,
        })!;
    }

    protected override async ValueTask StartAsync()
    {
        if (Skip.FindTool("node") is null) return;
        _server = Run("Scenes/server.mjs");
        Address = await _server.StandardOutput.ReadLineAsync().WaitAsync(TestTime.Max)
            ?? throw new InvalidOperationException("Scenes/server.mjs exited before it printed its address.");
    }

    protected override async ValueTask StopAsync()
    {
        if (_server is null) return;
        _server.Kill();
        await _server.WaitForExitAsync();
        _server.Dispose();
    }
}
