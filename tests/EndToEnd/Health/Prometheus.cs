using System.Diagnostics;
using System.Text.Json.Nodes;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Health;

/// <summary>A real Prometheus with the shipped rules that scrapes its targets every second.</summary>
internal sealed class Prometheus(Process process, HttpClient http) : IDisposable
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>
    /// Returns the queries of the Grafana dashboard for all chains and nodes, named by panel title and query id.
    /// </summary>
    public static IEnumerable<(string Name, string Query)> DashboardQueries() =>
        from panel in JsonNode.Parse(File.ReadAllText(RepositoryRoot.Combine("deploy", "monitoring", "grafana.json")))!["panels"]!
            .AsArray()
        from target in panel["targets"]?.AsArray() ?? []
        select (
            (string)target["refId"]! == "A" ? $"{panel["title"]}" : $"{panel["title"]} {target["refId"]}",
            ((string)target["expr"]!).Replace("$__rate_interval", "10s", StringComparison.Ordinal)
                .Replace("$namespace", ".*", StringComparison.Ordinal)
                .Replace("$chain", ".+", StringComparison.Ordinal).Replace("$node", ".+", StringComparison.Ordinal));

    public static async Task<Prometheus> StartAsync(string directory, params string[] targets)
    {
        string config = Path.Combine(directory, "prometheus.yaml"), listen = $"127.0.0.1:{FreePort.Find()}";
        await File.WriteAllTextAsync(
            config, $$"""
            global: { scrape_interval: 1s, evaluation_interval: 1s }
            rule_files: ["{{RepositoryRoot.Combine("deploy", "monitoring", "alerts.yaml")}}"]
            scrape_configs: [{ job_name: opsync, static_configs: [{ targets: ["{{string.Join("\", \"", targets)}}"] }] }]
            """, Token);
        Process process = Process.Start(
            "prometheus",
            [
                $"--config.file={config}", $"--storage.tsdb.path={Path.Combine(directory, "prometheus")}",
                $"--web.listen-address={listen}", "--log.level=error",
            ]);
        Prometheus started = new(process, new HttpClient { BaseAddress = new Uri($"http://{listen}/api/v1/") });
        await TestTime.UntilAsync(started.IsUpAsync, static isUp => isUp);
        return started;
    }

    public async Task<JsonNode> GetAsync(string path)
    {
        JsonNode answer = (await http.GetFromJsonAsync<JsonNode>(path, Token))!;
        return answer["data"]!;
    }

    /// <summary>The series that an expression gives now.</summary>
    public async Task<JsonArray> AskAsync(string query) =>
        (await GetAsync($"query?query={Uri.EscapeDataString(query)}"))["result"]!.AsArray();

    public void Dispose()
    {
        http.Dispose();
        if (!process.HasExited) process.Kill();
        process.WaitForExit();
        process.Dispose();
    }

    private async Task<bool> IsUpAsync()
    {
        Assert.False(process.HasExited);
        try
        {
            // OpSyncAbsent is pending until the rules are evaluated after the first scrape.
            return (await AskAsync("up == 1 unless on () ALERTS{alertname='OpSyncAbsent'}")).Count > 0;
        }
        catch (HttpRequestException)
        {
            return false;
        }
    }
}
