using System.Diagnostics;
using System.Text.Json.Nodes;
using Xunit;

namespace OpSync.TestKit;

/// <summary>A real Alertmanager on loopback, without clustering. Its only receiver discards all notifications.</summary>
public sealed class Alertmanager : IDisposable
{
    private const string Program = "prometheus-alertmanager";

    private readonly HttpClient _http = new();
    private readonly string _directory, _listen = $"127.0.0.1:{FreePort.Find()}";
    private Process? _process;

    private Alertmanager(string directory) => _directory = directory;

    public Uri Url => new($"http://{_listen}/api/v2/alerts");

    /// <summary>Starts it, or skips the test if it is not installed.</summary>
    public static async Task<Alertmanager> StartAsync(string directory)
    {
        Skip.UnlessTool(Program);
        Alertmanager started = new(directory);
        try
        {
            await started.RestartAsync();
            return started;
        }
        catch
        {
            started.Dispose();
            throw;
        }
    }

    /// <summary>Restarts the process, which loses all alerts.</summary>
    public async Task RestartAsync()
    {
        Stop();
        string config = Path.Combine(_directory, "alertmanager.yaml");
        await File.WriteAllTextAsync(config, "{ route: { receiver: none }, receivers: [{ name: none }] }");
        _process = Process.Start(
            Program,
            [
                $"--config.file={config}", $"--storage.path={Path.Combine(_directory, "alertmanager")}",
                $"--web.listen-address={_listen}", "--cluster.listen-address=", "--log.level=error",
            ]);
        await TestTime.UntilAsync(IsUpAsync, static isUp => isUp);
    }

    /// <summary>Returns the firing alerts.</summary>
    public async Task<JsonArray> GetAlertsAsync() => (await _http.GetFromJsonAsync<JsonArray>(Url))!;

    /// <summary>Returns the name and severity of each firing alert, sorted and separated by commas.</summary>
    public async Task<string> GetFiringAsync() => string.Join(", ", (await GetAlertsAsync())
        .Select(static a => $"{a!["labels"]!["alertname"]} {a["labels"]!["severity"]}").Order(StringComparer.Ordinal));

    public void Dispose()
    {
        Stop();
        _http.Dispose();
    }

    private void Stop()
    {
        _process?.Kill();
        _process?.WaitForExit();
        _process?.Dispose();
        _process = null;
    }

    private async Task<bool> IsUpAsync()
    {
        Assert.False(_process!.HasExited);
        try
        {
            await GetAlertsAsync();
            return true;
        }
        catch (HttpRequestException)
        {
            return false;
        }
    }
}
