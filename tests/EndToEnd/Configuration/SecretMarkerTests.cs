using System.Collections.Concurrent;
using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using OpSync.Cli.Backup;
using OpSync.Hosting.Configuration;
using OpSync.ProcessKit;
using OpSync.Storage;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Configuration;

/// <summary>Plants a marker where a secret may be, and searches all output for it.</summary>
public sealed class SecretMarkerTests : IDisposable
{
    private const string AsName = "the name of a setting";

    private static readonly string[] UrlSettings =
    [
        "chains[].endpoints", "chains[].source", "chains[].l1", "nodes[].engine", "nodes[].rpc", "nodes[].opNode",
        "alerts.webhook", "alerts.heartbeat", "pair.url", "otlp.endpoint", "chains[].historySource",
    ];

    private readonly TempDirectory _temp = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private string Config => _temp["opsync.json"];

    public void Dispose() => _temp.Dispose();

    [Full(Part.Program)]
    [Fact]
    public async Task Secret_in_any_setting_does_not_leak_into_config_check_config_show_or_a_backup_without_secrets()
    {
        List<string> leaks = [];

        // Any text is a valid directory name, and directories are printed.
        foreach (string setting in SettingTable.All.Select(static s => s.Path).Except(["dataDir", "chains[].dataDir"])
            .Append(AsName))
        {
            List<string> forms = ["https://user:{0}@rpc.example/v2/{0}?key={0}", "opsync_{0}", "eyJhbGci.e30.{0}", "a/{0}="];
            if (setting != "http.tokens[].hash") forms.Add("0x{0}");
            if (setting == AsName) forms = ["opsync_{0}"];
            if (UrlSettings.Contains(setting)) forms.AddRange("rpc.example/v2/{0}", "htps://user:{0}@rpc.example:port");
            if (setting == "postgres") forms.AddRange("Host=db.example;Password={0}", "Host=db.example;Password={0};Port={0}");
            foreach (string form in forms)
            {
                // A new marker each time, because the process remembers secrets.
                string marker = NewMarker();
                JsonObject config = JsonNode.Parse("""
                    { "chains": [ { "network": "op-mainnet" } ], "nodes": [ { "engine": "http://127.0.0.1:8551" } ] }
                    """)!.AsObject();
                if (setting == "nodes[].opNode") config["nodes"]![0]!.AsObject().Clear();
                string secret = form.Replace("{0}", marker, StringComparison.Ordinal);
                if (setting == AsName) Set(config, $"http.tokens.{secret}", "admin");
                else Set(config, setting, secret);
                await File.WriteAllTextAsync(Config, config.ToJsonString(), Token);

                Opsync.Result check = await Opsync.RunAsync("config", "check", "--config", Config);
                Opsync.Result show = await Opsync.RunAsync("config", "show", "--config", Config);
                BackupConfig backup = BackupConfig.Read(new DataPaths(_temp["data"], [], null, Config), hasSecrets: false);

                leaks.AddRange(
                    backup.Files.Select(static f => Encoding.UTF8.GetString(f.Content))
                        .Concat([check.Output, check.Error, show.Output, show.Error, backup.Missing ?? ""])
                        .Where(text => text.Contains(marker, StringComparison.OrdinalIgnoreCase))
                        .Select(text => $"{setting} = {form}: {text}"));
            }
        }

        Assert.True(leaks.Count == 0, string.Join('\n', leaks));
    }

    [Long]
    [Fact]
    public async Task Secrets_do_not_leak_into_the_log_API_webhooks_or_a_backup_without_secrets()
    {
        string[] markers = [.. Enumerable.Range(0, 7).Select(static _ => NewMarker())];
        string server = $"http://127.0.0.1:{FreePort.Find()}";
        using HttpListener listener = new() { Prefixes = { server + "/" } };
        listener.Start();
        ConcurrentQueue<string> notifications = [];
        _ = ServeAsync(listener, notifications);
        JsonObject config = JsonNode.Parse($$"""
            { "dataDir": "data", "log": { "json": true }, "alerts": { "webhook": "{{server}}/hook/{{markers[0]}}" },
              "chains": [ { "rollup": "{{DevnetBlocks.Rollup}}", "source": "{{server}}/v2/{{markers[1]}}",
                "endpoints": [ "{{server}}/?key={{markers[2]}}" ] } ],
              "nodes": [ { "name": "a", "engine": "{{server}}/{{markers[3]}}", "jwtSecret": "{{markers[4]}}" } ] }
            """)!.AsObject();
        await File.WriteAllTextAsync(Config, config.ToJsonString(), Token);
        await using Service service = await Service.StartAsync("--config", Config, "--set", "log.level=information");
        (await Opsync.RunAsync("nodes", "add", "b", "--op-node", $"{server}/{markers[5]}", "--gateway", service.Address))
            .ExpectExit(0);

        // An invalid reload raises an incident that quotes the error.
        config["pair"] = new JsonObject { ["url"] = server, ["token"] = $"opsync_{markers[6]}" };
        await File.WriteAllTextAsync(Config, config.ToJsonString(), Token);
        await TestTime.UntilAsync(
            () => Task.FromResult(string.Concat(notifications)), static n => n.Contains("pair.token", StringComparison.Ordinal),
            static n => $"The reload error was not sent: {n}");

        List<string> outputs = [.. notifications];
        foreach (string route in (string[])["v1/status", "v1/incidents", "v1/nodes", "v1/peers", "v1/chains/901", "metrics"])
            outputs.Add(await service.Http.GetStringAsync(route, Token));
        Assert.Equal(0, await service.StopAsync());
        string log = await service.Errors;
        Opsync.Result backup = await Opsync.RunApartAsync(
            "backup", _temp["backup"], "--data-dir", _temp["data"], "--without-secrets");
        outputs.AddRange(log, backup.ExpectExit(0).Error);
        outputs.AddRange(Directory.GetFiles(_temp["backup"], "*", SearchOption.AllDirectories)
            .Select(static f => Encoding.Latin1.GetString(File.ReadAllBytes(f))));

        Assert.Contains("unknown key in /v2/", log, StringComparison.Ordinal);
        Assert.All(markers, marker => Assert.All(outputs, o => Assert.DoesNotContain(marker, o, StringComparison.Ordinal)));
    }

    private static string NewMarker() => $"{Guid.NewGuid():N}{Guid.NewGuid():N}";

    /// <summary>Sets a setting in the first entry of each list on its path.</summary>
    private static void Set(JsonObject config, string setting, string value)
    {
        string[] names = setting.Split('.');
        JsonNode parent = config;
        foreach (string name in names[..^1])
        {
            parent = name.EndsWith("[]", StringComparison.Ordinal)
                ? (parent[name[..^2]] ??= new JsonArray(new JsonObject()))[0]! : parent[name] ??= new JsonObject();
        }

        parent[names[^1]] = value;
    }

    /// <summary>Records webhook notifications, and fails every other request with an error that repeats its URL.</summary>
    private static async Task ServeAsync(HttpListener listener, ConcurrentQueue<string> notifications)
    {
        while (listener.IsListening)
        {
            try
            {
                HttpListenerContext context = await listener.AcceptAsync();
                using StreamReader reader = new(context.Request.InputStream);
                string body = await reader.ReadToEndAsync(), url = context.Request.RawUrl!;
                if (url.StartsWith("/hook/", StringComparison.Ordinal)) notifications.Enqueue(body);
                string message = $"unknown key in {url} ({url.Split('/', '=')[^1]})";
                string error = $$"""{ "jsonrpc": "2.0", "id": 1, "error": { "code": -32000, "message": "{{message}}" } }""";
                context.Response.Close(Encoding.UTF8.GetBytes(error), willBlock: true);
            }
            catch (Exception e) when (e is HttpListenerException or IOException or ObjectDisposedException)
            {
                // The service or the test has ended.
            }
        }
    }
}
