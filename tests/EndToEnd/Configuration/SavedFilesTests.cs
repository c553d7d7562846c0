using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using OpSync.Codec.OpStack;
using OpSync.Hosting;
using OpSync.Hosting.Configuration;
using OpSync.Libp2p.Identity;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Configuration;

/// <summary>
/// Files saved by various editors, systems and templates are read like a clean file, or are rejected with the cause.
/// </summary>
[InProcess]
public sealed class SavedFilesTests : IDisposable
{
    private const string Secret = "4f1c0d0b0a0908070605040302010f0e1112131415161718191a1b1c1d1e1f20";

    private const string Settings = """
        {
          "chains": [ { "network": "op-sepolia", "peers": [ "/ip4/10.0.0.7/tcp/9222/p2p/16Uiu2HAmTF9Wt4qBDXoN5sYobrtJSSuxzy3GBS8hpyTvQ2HKkv2h" ] } ],
          "memoryBudgetMib": 256,
          "p2p": { "peerRate": 8.5, "allow": [ "10.0.0.7", "10.0.0.8" ] },
          "http": { "openRead": true, "limits": { "tokenRate": 1000000 } }
        }
        """;

    private static readonly string Rollup = File.ReadAllText(RepositoryRoot.Combine("tests", "Vectors", "devnet", "rollup.json"));

    private readonly TempDirectory _temp = new();

    /// <summary>Encoding and whitespace variants of any text file.</summary>
    public static TheoryData<string> Encodings => ["bom", "utf16", "utf16be", "crlf", "cr", "blank lines", "trailing spaces"];

    /// <summary>JSON syntax variants, plus the encoding variants.</summary>
    public static TheoryData<string> Spellings =>
        ["comments", "trailing commas", "text", "point", "exponent", .. Encodings.Select(static row => row.Data)];

    public void Dispose() => _temp.Dispose();

    [Theory]
    [MemberData(nameof(Spellings))]
    public void Settings_are_read_identically_in_every_encoding_and_JSON_syntax_variant(string form)
    {
        ServiceConfig clean = Plan(Settings), config = Plan(Save(Settings, form));

        Assert.Equal(256L << 20, config.Silo.MemoryBudget);
        Assert.Equal(8.5, config.Silo.Peers.Rate);
        Assert.Equal(2, config.Silo.Allow.Count);
        Assert.True(config.Gateway!.OpenRead);
        Assert.Equal(1_000_000, config.Gateway.Limits.TokenRate);
        Assert.Equal(clean.Chains[0].Peers, config.Chains[0].Peers);
        Assert.Equal(Networks.OpSepolia.Genesis, config.Chains[0].Spec.Genesis);
    }

    [Theory]
    [MemberData(nameof(Spellings))]
    public void Rollup_file_yields_the_same_chain_and_JSON_in_every_encoding_and_JSON_syntax_variant(string form)
    {
        RollupFile file = RollupFile.Read(Write(Save(Rollup, form)));

        Assert.True(RollupConfig.TryRead(Encoding.UTF8.GetBytes(Rollup), out ChainSpec? expected, out _));
        Assert.Equal(RollupConfig.Write(expected), RollupConfig.Write(file.Chain));
        Assert.True(
            JsonNode.DeepEquals(JsonNode.Parse(Rollup), JsonNode.Parse(file.Json.Span)), Encoding.UTF8.GetString(file.Json.Span));
    }

    [Theory]
    [MemberData(nameof(Encodings))]
    public void Secret_token_and_key_are_read_identically_in_every_encoding(string form)
    {
        string file = Write(Save(Secret + "\n", form));
        SettingValues values = Values("""{ "chains": [ { "network": "op-mainnet" } ] }"""u8.ToArray());
        values.AddText("http.jwtSecret", file, "test");

        Assert.Equal(
            Convert.FromHexString(Secret), new ServiceConfigParser(values, Role.Up).Parse()!.Gateway!.JwtSecret!.Bytes.ToArray());
        Assert.True(TextFile.TryReadTrimmed(file, out string? token, out _));
        Assert.Equal(Secret, token);
        using PeerIdentity clean = IdentityFile.Load(Write(Encoding.ASCII.GetBytes(Secret))), saved = IdentityFile.Load(file);
        Assert.Equal(clean.Id, saved.Id);
    }

    [Long]
    [Fact]
    public async Task Rollup_file_with_a_BOM_and_comments_is_served_over_JSON_RPC()
    {
        string file = Write([.. Encoding.UTF8.Preamble, .. Encoding.UTF8.GetBytes("// ours\r\n" + Rollup)]);
        await using Service service = await Service.StartAsync("--rollup", file, "--data-dir", _temp["data"]);

        using HttpResponseMessage answer = await service.Http.PostAsJsonAsync(
            "/rpc/901", new { jsonrpc = "2.0", id = 1, method = "optimism_rollupConfig", @params = Array.Empty<int>() },
            TestContext.Current.CancellationToken);

        JsonNode json = (await answer.Content.ReadFromJsonAsync<JsonNode>(TestContext.Current.CancellationToken))!;
        Assert.True(JsonNode.DeepEquals(JsonNode.Parse(Rollup), json["result"]), json.ToJsonString());
    }

    [Fact]
    public void Unsupported_encoding_is_reported_with_the_line_number()
    {
        byte[] bytes = Encoding.Latin1.GetBytes("\n{ \"name\":\n \"Duë\" }");
        string file = Write(bytes);
        const string expected = "is not UTF-8, line 3: save it as UTF-8.";

        Assert.EndsWith(expected, Assert.Throws<UsageException>(() => RollupFile.Read(file)).Message, StringComparison.Ordinal);
        Assert.EndsWith(expected, Assert.Single(Values(bytes).Problems).ToString(), StringComparison.Ordinal);
        Assert.False(TextFile.TryReadTrimmed(file, out _, out string? error));
        Assert.Equal(expected, error + ".");
    }

    [Fact]
    public void Invalid_numeric_setting_is_reported_with_the_expected_format()
    {
        Assert.Contains("block_time: must be a whole number", Assert.Throws<UsageException>(
            () => RollupFile.Read(Write(Encoding.UTF8.GetBytes(
                Rollup.Replace("\"block_time\": 2", "\"block_time\": \"two\"", StringComparison.Ordinal))))).Message,
            StringComparison.Ordinal);
        Assert.Contains(
            "must be a whole number, not '12.5'",
            Assert.Single(Values("""{ "memoryBudgetMib": "12.5" }"""u8.ToArray()).Problems).ToString(), StringComparison.Ordinal);
        Assert.Contains(
            "must be a number, not 'fast'",
            Assert.Single(Values("""{ "p2p": { "peerRate": "fast" } }"""u8.ToArray()).Problems).ToString(),
            StringComparison.Ordinal);
    }

    [Fact]
    public void Timestamps_in_milliseconds_are_reported()
    {
        string late = Regex.Replace(Rollup, "_time\": ([0-9]{10})", "_time\": ${1}000");
        Assert.Contains(
            "seconds, not milliseconds",
            Assert.Throws<UsageException>(() => RollupFile.Read(Write(Encoding.UTF8.GetBytes(late)))).Message,
            StringComparison.Ordinal);
        string fork = Rollup.Replace("\"interop_time\": 1797610493", "\"lagoon_time\": 1797610493000", StringComparison.Ordinal);
        Assert.Equal(
            ["lagoon_time 1797610493000 is beyond the year 5000. Times are in seconds, not milliseconds."],
            RollupFile.Read(Write(Encoding.UTF8.GetBytes(fork))).Notes);
    }

    [Fact]
    public void Directory_given_as_rollup_key_JWT_secret_or_config_file_is_reported_as_an_error()
    {
        SettingValues values = Values("""{ "chains": [ { "network": "op-mainnet" }, { "rollup": "." } ], "p2p": { "key": "." }, "http": { "jwtSecret": "." } }"""u8.ToArray());

        Assert.Null(new ServiceConfigParser(values, Role.Up).Parse());

        Assert.Equal(["chains[1].rollup", "p2p.key", "http.jwtSecret"], values.Problems.Select(static p => p.Path));
        Assert.All(values.Problems, static p => Assert.Contains("is a directory, not a file", p.Text, StringComparison.Ordinal));
        SettingValues settings = new();
        settings.AddFile(_temp.Path);
        Assert.Equal("is a directory, not a file.", Assert.Single(settings.Problems).Text);
        Assert.True(settings.HasUnreadFile);
    }

    [Fact]
    public void File_above_the_size_limit_is_not_read()
    {
        Assert.True(TextFile.TryRead(
            Write(new byte[TextFile.SizeMax].Select(static _ => (byte)' ').ToArray()), out ReadOnlyMemory<byte> text, out _));
        Assert.Equal(TextFile.SizeMax, text.Length);
        Assert.False(TextFile.TryRead(Write(new byte[TextFile.SizeMax + 1]), out _, out string? error));
        Assert.Equal("is larger than 1 MiB", error);
    }

    private static byte[] Save(string text, string form) => form switch
    {
        "bom" => [.. Encoding.UTF8.Preamble, .. Encoding.UTF8.GetBytes(text)],
        "utf16" => [.. Encoding.Unicode.Preamble, .. Encoding.Unicode.GetBytes(text)],
        "utf16be" => [.. Encoding.BigEndianUnicode.Preamble, .. Encoding.BigEndianUnicode.GetBytes(text)],
        "crlf" => Encoding.UTF8.GetBytes(text.Replace("\n", "\r\n", StringComparison.Ordinal)),
        "cr" => Encoding.UTF8.GetBytes(text.Replace('\n', '\r')),
        "blank lines" => Encoding.UTF8.GetBytes(text + "\n  \n\n"),
        "trailing spaces" => Encoding.UTF8.GetBytes(text.Replace("\n", " \n", StringComparison.Ordinal) + " "),
        "comments" => Encoding.UTF8.GetBytes("// ours\n" + text.Replace("{", "{ /* here */", StringComparison.Ordinal)),
        "trailing commas" => Encoding.UTF8.GetBytes(Regex.Replace(text, @"(\s*)([}\]])", ",$1$2")),
        "text" => Encoding.UTF8.GetBytes(Regex.Replace(text, @": ([0-9.]+|true)", ": \"$1\"")),
        "point" => Encoding.UTF8.GetBytes(Regex.Replace(text, @": ([0-9]+)(?=[,\s])", ": $1.0")),
        "exponent" => Encoding.UTF8.GetBytes(Regex.Replace(text, @": ([0-9])([0-9]{9})(?=[,\s])", ": $1.$2e+09")
            .Replace(": 1000000 ", ": 1e+06 ", StringComparison.Ordinal)),
        _ => throw new ArgumentOutOfRangeException(nameof(form), form, null),
    };

    private ServiceConfig Plan(string json) => Plan(Encoding.UTF8.GetBytes(json));

    private ServiceConfig Plan(byte[] json)
    {
        SettingValues values = Values(json);
        ServiceConfig? config = new ServiceConfigParser(values, Role.Up).Parse();
        Assert.Empty(values.Problems);
        return config!;
    }

    private SettingValues Values(byte[] json)
    {
        SettingValues values = new();
        values.AddFile(Write(json));
        return values;
    }

    private string Write(byte[] bytes)
    {
        string file = _temp[$"{Guid.NewGuid():n}.json"];
        File.WriteAllBytes(file, bytes);
        return file;
    }
}
