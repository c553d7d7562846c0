using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using OpSync.Codec.OpStack;
using OpSync.Gateway;
using OpSync.Hosting.Cluster;
using OpSync.Hosting.Configuration;
using OpSync.Hosting.Reload;
using OpSync.Hosting.Stores;
using OpSync.Silo.Hosting;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Hosting.Tests.Reload;

/// <summary>How a running process handles changes to its configuration files.</summary>
public sealed class ConfigDiffTests : IDisposable
{
    private const string Node1 = """{ "name": "one", "engine": "http://10.0.0.1:8551", "jwtSecret": "jwt.hex" }""",
        Node2 = """{ "name": "two", "engine": "http://10.0.0.2:8551" }""";

    private readonly TempDirectory _temp = new();

    public ConfigDiffTests()
    {
        Write("jwt.hex", new string('1', 64));
        Write("headers", "https://rpc.example\nX-Api-Key: k1\n");
        Write("source", "Authorization: Bearer a");
    }

    public void Dispose() => _temp.Dispose();

    [Fact]
    public void Built_in_network_enables_following_with_its_built_in_signer_without_a_trusted_source()
    {
        SettingValues values = new();
        values.AddText("chains[0].network", "unichain", "test");
        ChainConfig chain = new ServiceConfigParser(values, Role.Up).Parse()!.Chains[0];
        Assert.Equal((130ul, "unichain", true), (chain.Spec.ChainId, chain.Name, chain.Following.IsOn));
        Assert.Equal("0xfaaca0a10e4a23c5e01485de07767547d4d8056d", $"{chain.Following.Signer}".ToLowerInvariant());
    }

    [Theory]
    [InlineData("opsync", true, false)]
    [InlineData("op-supernode", false, true)]
    public void Node_driver_is_hot_reloaded(string driver, bool isSoleDriver, bool hasSupernode)
    {
        (ConfigSource source, ServiceConfig running) = Start(Config(nodes: Node2));
        Assert.False(running.Nodes["two"].IsSoleDriver || running.Nodes["two"].HasSupernode);

        Write("opsync.json", Config(nodes: $$"""{ "name": "two", "engine": "http://10.0.0.2:8551", "driver": "{{driver}}" }"""));
        Assert.True(source.HasChanged());
        ConfigChange.Node change = Assert.IsType<ConfigChange.Node>(Assert.Single(Find(source, running).Steps));
        Assert.Equal((isSoleDriver, hasSupernode), (change.Setup!.IsSoleDriver, change.Setup.HasSupernode));
    }

    [Fact]
    public void Nodes_are_matched_by_name_and_only_changed_nodes_are_updated()
    {
        (ConfigSource source, ServiceConfig running) = Start(Config(nodes: $"{Node1}, {Node2}"));
        Assert.False(source.HasChanged());

        // The same nodes in a different order, with a comment.
        Write("opsync.json", Config(nodes: $"{Node2}, /* mine */ {Node1}"));
        Assert.True(source.HasChanged());
        Assert.False(source.HasChanged());
        Assert.Empty(Find(source, running).Steps);

        Write("opsync.json", Config(nodes: $$"""{{Node2}}, { "name": "three", "engine": "http://10.0.0.3:8551" }"""));
        ConfigDiff changes = Find(source, running);
        Assert.Equal(["nodes[one]", "nodes[three]"], changes.Names);
        Assert.Equal(
            [("one", null), ("three", "http://10.0.0.3:8551/")],
            changes.Steps.Cast<ConfigChange.Node>().Select(static n => (n.Name, n.Setup?.Url)));
        Assert.Empty(changes.Restart);
        Assert.Equal(["three", "two"], changes.Plan.Nodes.Keys.Order());
    }

    /// <summary>A client that is being reinstalled temporarily has no secret.</summary>
    [Fact]
    public void Node_secret_is_reloaded_and_the_previous_one_is_kept_while_the_file_is_missing()
    {
        (ConfigSource source, ServiceConfig running) = Start(Config(nodes: Node1));
        File.Delete(_temp["jwt.hex"]);
        Assert.True(source.HasChanged());
        ConfigDiff gone = Find(source, running);
        Assert.Equal((0x11, null), (gone.Plan.Nodes["one"].JwtSecret![0], gone.Plan.Nodes["one"].SetupProblem));
        Assert.Equal(["one"], gone.WithoutSecretFile);

        Write("jwt.hex", new string('2', 64));
        Assert.True(source.HasChanged());
        ConfigDiff back = Find(source, gone.Plan);
        Assert.Equal(0x22, Assert.IsType<ConfigChange.Node>(Assert.Single(back.Steps)).Setup!.JwtSecret![0]);
        Assert.Empty(back.WithoutSecretFile);
    }

    [Fact]
    public void Fetch_headers_source_headers_tokens_and_webhooks_are_hot_reloaded()
    {
        (ConfigSource source, ServiceConfig running) = Start(Config());
        Write("headers", "https://rpc.example\nX-Api-Key: k2\n");
        Write("source", "Authorization: Bearer b");
        Write("opsync.json", Config(token: "two", more: """, "alerts": { "webhook": "https://hooks.example/1" }"""));

        ConfigDiff changes = Find(source, running);

        Assert.Equal(
            ["alerts.webhook", "chains[op-mainnet]", "fetch.headers", "http.tokens[reader]"], changes.Names);
        Assert.Empty(changes.Restart);
        Assert.Equal("k2", Assert.Single(One<ConfigChange.Silo>().Current.Keys.For(new Uri("https://rpc.example/v1"))).Value);
        Assert.Equal("Bearer b", One<ConfigChange.Chain>().Current.Following.Sources[0].Headers[0].Value);
        Assert.Equal(Hash("two"), One<ConfigChange.Access>().Current.Tokens[0].Hash);
        Assert.Equal("https://hooks.example/1", One<ConfigChange.Silo>().Current.Webhooks.Urls[0].ToString());
        Assert.True(running.Chains[0].Following.IsEquivalentTo(One<ConfigChange.Chain>().Current.Following));

        // The gateway reads its settings on each request.
        GatewaySettings served = running.Gateway!.WithReloaded(One<ConfigChange.Access>().Current);
        Assert.Equal(Hash("two"), served.Tokens[0].Hash);
        Assert.Equal(Hash("one"), running.Gateway.Tokens[0].Hash);

        T One<T>() => Assert.Single(changes.Steps.OfType<T>());
    }

    [Fact]
    public void Change_that_requires_a_restart_is_reported_until_it_is_reverted()
    {
        string first = Config();
        (ConfigSource source, ServiceConfig started) = Start(first);
        Write("opsync.json", first
            .Replace("op-mainnet\"", "op-mainnet\", \"follow\": { \"depth\": \"none\" }", StringComparison.Ordinal)
            .Replace(" } ],", " }, { \"network\": \"op-sepolia\" } ],", StringComparison.Ordinal)
            .Replace("\"http\": {", "\"http\": { \"listen\": \"127.0.0.1:1\",", StringComparison.Ordinal));
        ConfigDiff changes = Find(source, started);
        Assert.Equal(["chains[op-mainnet].follow.depth", "chains[op-sepolia]", "http.listen"], changes.Restart.Order());
        Assert.True(Assert.Single(changes.Plan.Chains).Following.IsOn);

        Write("opsync.json", first);
        Assert.Empty(ConfigDiff.Find(started, changes.Plan, source.Read(out _)!).Restart);
    }

    /// <summary>
    /// The listen addresses do not change on reload, so removing the token would leave the gateway unauthenticated.
    /// </summary>
    [Fact]
    public void Removing_the_last_token_revokes_it_and_the_gateway_still_requires_authentication()
    {
        (ConfigSource source, ServiceConfig started) = Start(
            Config(more: """, "p2p": { "listen": "none" }""", listen: "0.0.0.0:8645"));
        Write("opsync.json", """{ "dataDir": "data", "chains": [ { "network": "op-mainnet" } ] }""");
        ConfigDiff changes = Find(source, started);
        Assert.Contains("http.tokens", changes.Restart);
        Assert.Empty(changes.Plan.Gateway!.Tokens);
        Assert.True(changes.Plan.Gateway.HasCredentials);
    }

    [Fact]
    public void Invalid_config_or_headers_file_yields_an_error_and_no_configuration_until_it_is_fixed()
    {
        (ConfigSource source, _) = Start(Config());
        Write("opsync.json", Config()[..^20]);   // a partially written file
        Assert.Null(source.Read(out string mistakes));
        Assert.Contains("is not JSON", mistakes, StringComparison.Ordinal);
        Write("opsync.json", Config());
        Write("headers", "https://rpc.example\nX-Api-Key k3\n");
        Assert.True(source.HasChanged());
        Assert.Null(source.Read(out mistakes));
        Assert.Contains("line 2 of the file is neither a URL nor a header", mistakes, StringComparison.Ordinal);
        Assert.DoesNotContain("k3", mistakes, StringComparison.Ordinal);
        Write("headers", "https://rpc.example\nX-Api-Key: k3\n");
        Assert.True(source.HasChanged());
        Assert.NotNull(source.Read(out _));
    }

    /// <summary>Silos and gateways share a file, and only silos validate its nodes.</summary>
    [Fact]
    public void Gateway_keeps_reloading_after_a_duplicate_node_entry()
    {
        const string database = $$""", "postgres": "Host=db.invalid", "cluster": { "secret": "{{ClusterSecrets.First}}" } """;
        SettingValues values = Values(Config(nodes: $"{Node1}, {Node1}", more: database));
        ConfigSource source = new(values, Role.Gateway);
        ServiceConfig running = new ServiceConfigParser(values, Role.Gateway).Parse()!;
        Write("opsync.json", Config(nodes: Node1, token: "two", more: database));
        ConfigChange step = Assert.Single(Find(source, running).Steps);
        Assert.Equal(Hash("two"), Assert.IsType<ConfigChange.Access>(step).Current.Tokens[0].Hash);
    }

    /// <summary>Kubernetes mounts the file as a symlink and swaps the directory that it points to.</summary>
    [Fact]
    public void Retargeted_symlink_is_detected_as_a_change()
    {
        foreach (string version in (string[])["v1", "v2"])
        {
            Directory.CreateDirectory(_temp[version]);
            File.WriteAllText(Path.Combine(_temp[version], "opsync.json"), $$"""
                { "dataDir": "/nowhere", "chains": [ { "network": "op-mainnet" } ],
                  "alerts": { "heartbeat": "http://{{version}}/" } }
                """);
        }

        File.CreateSymbolicLink(_temp["..data"], _temp["v1"]);
        File.CreateSymbolicLink(_temp["opsync.json"], Path.Combine("..data", "opsync.json"));
        (ConfigSource source, ServiceConfig running) = Start(null);
        File.Delete(_temp["..data"]);
        File.CreateSymbolicLink(_temp["..data"], _temp["v2"]);
        Assert.True(source.HasChanged());
        Assert.Equal(["alerts.heartbeat"], Find(source, running).Names);
    }

    [Theory]
    [InlineData(""" "name": "twin", "engine": "http://10.0.0.1:8551/" """, "twin")]
    [InlineData(""" "name": "twin", "engine": "http://10.0.0.1:8551", "driver": "observe" """, "one twin")]
    [InlineData(""" "name": "twin", "engine": "http://10.0.0.1:8551", "driver": "" """, "one twin")]
    [InlineData(""" "name": "twin", "engine": "http://10.0.0.1:8551", "head": "1h" """, "one twin")]
    [InlineData(""" "name": "twin", "rpc": "http://10.0.0.1:8545", "driver": "observe" """, "one twin")]
    [InlineData(""" "name": "one", "engine": "http://10.0.0.3:8551" """, "one")]
    public void Second_entry_for_a_client_is_disabled_and_so_is_the_first_if_they_disagree(string twin, string disabled)
    {
        const string first = """{ "name": "one", "engine": "http://10.0.0.1:8551", "rpc": "http://10.0.0.1:8545" }""";

        ServiceConfig config = new ChainLoader(Role.Up).Load(Values(Config(nodes: $"{first}, {Node2}, {{ {twin} }}")))!;

        Assert.Equal(disabled.Split(' '), config.Silo.ObservedNodes.Order());
        Assert.Equal(((string[])["one", "two"]).Except(disabled.Split(' ')), config.Nodes.Keys.Order());
    }

    [Theory]
    [InlineData("""{ "nmae": "two", "engine": "http://10.0.0.2:8551" }""")]
    [InlineData("""{ "name": "${CONFIG_DIFF_TESTS_UNSET}", "engine": "http://10.0.0.2:8551" }""")]
    [InlineData("""{ "name": "my two", "engine": "http://10.0.0.2:8551" }""")]
    [InlineData("""{ "name": [ "two" ], "engine": "http://10.0.0.2:8551" }""")]
    [InlineData($"[ {Node2} ]")]
    public void Error_that_hides_the_name_of_an_entry_rejects_the_file_instead_of_removing_the_node(string entry) =>
        Assert.Null(new ChainLoader(Role.Up).Load(Values(Config(nodes: $"{Node1}, {entry}"))));

    [Fact]
    public void Group_gets_its_driver_again_once_an_invalid_entry_no_longer_has_the_name_of_its_pod()
    {
        const string group = """{ "name": "reth", "engine": "http://reth:8551", "eachAddress": true, "podNames": true }""";
        (ConfigSource source, ServiceConfig running) = Start(Config(nodes: group));
        Write("opsync.json", Config(nodes: group + """, { "name": "reth-0", "engine": "http://reth-0:8551" }"""));
        ConfigDiff invalid = Find(source, running);
        Assert.Equal(["reth-0"], invalid.Plan.Silo.ObservedNodes);
        Assert.Empty(invalid.Steps.OfType<ConfigChange.Group>());

        Write("opsync.json", Config(nodes: group));

        Assert.False(Assert.Single(Find(source, invalid.Plan).Steps.OfType<ConfigChange.Group>()).AppliesAfterClientRestart);
    }

    [Fact]
    public void Damaged_secret_file_keeps_the_previous_secret_and_does_not_disable_the_node()
    {
        (ConfigSource source, ServiceConfig running) = Start(Config(nodes: Node1));
        Write("jwt.hex", "11");

        ConfigDiff diff = Find(source, running);

        Assert.Empty(diff.Steps);
        Assert.Equal(["one"], diff.WithoutSecretFile);
    }

    /// <summary>A client reads its secret at startup, so it expects the previous one until it is restarted.</summary>
    [Fact]
    public void Rotated_JWT_secret_is_reloaded_despite_an_invalid_config_and_awaits_a_client_restart()
    {
        string config = Config(nodes: Node1).Replace(
            "\"http\": {", "\"http\": { \"jwtSecret\": \"jwt.hex\",", StringComparison.Ordinal);
        string mistake = config.Replace("\"nodes\"", "\"knots\"", StringComparison.Ordinal);
        (ConfigSource source, ServiceConfig running) = Start(config);
        Write("opsync.json", mistake);
        Assert.Null(source.Read(out _));
        Write("jwt.hex", new string('2', 64));
        Write("headers", "no header");
        Assert.True(source.HasChanged());
        ConfigDiff changes = ConfigDiff.Find(running, running, source.Read(out string mistakes)!);
        Assert.Contains("knots", mistakes, StringComparison.Ordinal);
        Assert.Equal(0x22, Assert.Single(changes.Steps.OfType<ConfigChange.Access>()).Current.JwtSecret!.Bytes[0]);
        ConfigChange.Node renewed = Assert.Single(changes.Steps.OfType<ConfigChange.Node>());
        Assert.Equal((0x22, true), (renewed.Setup!.JwtSecret![0], renewed.AppliesAfterClientRestart));

        // Other changes take effect immediately.
        Write("headers", "");
        Write("opsync.json", Config(nodes: Node1.Replace("\"one\"", "\"one\", \"head\": \"safe\"", StringComparison.Ordinal)));
        ConfigChange other = Assert.Single(Find(source, changes.Plan).Steps.OfType<ConfigChange.Node>());
        Assert.False(other.AppliesAfterClientRestart);
        Assert.False(renewed.After(other).AppliesAfterClientRestart);

        // The new secret stays pending, unless the node is removed.
        Assert.Equal((false, true), (other.HasNewSecret, other.After(renewed).HasNewSecret));
        Assert.False(new ConfigChange.Node("one", null).After(renewed).HasNewSecret);
    }

    [Fact]
    public void Missing_file_named_in_a_configuration_error_is_watched()
    {
        (ConfigSource source, _) = Start(Config());
        Write("opsync.json", Config(more: """, "pair": { "url": "http://10.0.0.6:8645", "token": "pair.token" }"""));
        Assert.Null(source.Read(out string mistakes));
        Assert.Contains("pair.token does not exist", mistakes, StringComparison.Ordinal);
        Assert.False(source.HasChanged());
        Write("pair.token", "token");
        Assert.True(source.HasChanged());
        Assert.NotNull(source.Read(out _));
        Assert.False(source.HasChanged());
    }

    /// <summary>The file's disk may be mounted later.</summary>
    [Fact]
    public async Task Missing_rollup_file_falls_back_to_its_contents_at_the_last_start()
    {
        Assert.True(SuperchainRegistry.TryGet("op-sepolia", out _, out ReadOnlyMemory<byte> rules));
        const string config = """{ "dataDir": "data", "chains": [ { "rollup": "rollup.json", "name": "mine" } ] }""";
        string rollup = Encoding.UTF8.GetString(rules.Span);
        Write("rollup.json", rollup);
        ChainConfig chain = Assert.Single(Start(config).Plan.Chains);
        File.Delete(_temp["rollup.json"]);
        Assert.Null(new ServiceConfigParser(Values(config), Role.Up).Parse());   // the service has never run
        await ChainDirectory.OpenWriter(chain.DataDir, chain.Spec, chain.Rollup, chain.RollupFile).DisposeAsync();

        (ConfigSource source, ServiceConfig running) = Start(config);
        Assert.Equal((chain.Spec.ChainId, "mine"), (running.Chains[0].Spec.ChainId, running.Chains[0].Name));
        Assert.Contains($"{_temp["rollup.json"]}' does not exist", Assert.Single(running.Missing), StringComparison.Ordinal);
        Assert.Null(new ServiceConfigParser(
            Values(config.Replace("rollup.json", "other.json", StringComparison.Ordinal)), Role.Up).Parse());

        Write("opsync.json", config);
        Write("rollup.json", rollup);
        Assert.True(source.HasChanged());
        ConfigDiff back = Find(source, running);
        Assert.Empty(back.Restart);
        Assert.Empty(back.Names);
        Assert.Empty(back.Plan.Missing);

        Write("rollup.json", rollup.Replace("\"block_time\":2", "\"block_time\":1", StringComparison.Ordinal));
        Assert.Equal(["chains[mine].rollup"], Find(source, running).Restart);
    }

    [Fact]
    public void Future_hardfork_is_hot_reloaded_and_a_past_one_requires_a_restart()
    {
        const long Time = 4_000_000_000;
        Assert.True(SuperchainRegistry.TryGet("op-sepolia", out _, out ReadOnlyMemory<byte> rules));
        JsonObject rollup = JsonNode.Parse(rules.Span)!.AsObject();
        rollup.Remove(RollupConfig.KeyOf(Fork.Lagoon));
        string first = rollup.ToJsonString();
        Write("rollup.json", first);
        (ConfigSource source, ServiceConfig started) = Start("""{ "chains": [ { "rollup": "rollup.json", "name": "mine" } ] }""");
        rollup[RollupConfig.KeyOf(Fork.Lagoon)] = Time;
        Write("rollup.json", rollup.ToJsonString());

        ConfigDiff late = At(Time, started);
        Assert.Equal(["chains[mine].rollup"], late.Restart);
        Assert.Empty(late.Steps);
        Assert.Empty(late.Names);

        ConfigDiff early = At(Time - 1, late.Plan);
        Assert.Empty(early.Restart);
        Assert.Equal(Fork.Lagoon, Assert.Single(early.Steps.OfType<ConfigChange.Chain>()).Current.Spec.ForkAt(Time));

        // An activated hardfork cannot be reverted by a reload, and other changes do not affect it.
        Write("rollup.json", first);
        Write("opsync.json", """{ "chains": [ { "rollup": "rollup.json", "name": "mine", "keep": "30d" } ] }""");
        ConfigDiff back = At(Time, early.Plan);
        Assert.Equal(["chains[mine].rollup"], back.Restart);
        Assert.Equal(Fork.Lagoon, Assert.Single(back.Steps.OfType<ConfigChange.Chain>()).Current.Spec.ForkAt(Time));

        ConfigDiff At(long time, ServiceConfig running) =>
            ConfigDiff.Find(started, running, source.Read(out _)!, new FakeTime(DateTimeOffset.FromUnixTimeSeconds(time)));
    }

    [Fact]
    public void Rates_and_the_pair_token_are_hot_reloaded_and_removing_the_pair_requires_a_restart()
    {
        const string pair = """, "pair": { "url": "http://10.0.0.6:8645", "token": "pair.token" }""";
        Write("pair.token", "one");
        (ConfigSource source, ServiceConfig started) = Start(Config(more: pair));
        Write("pair.token", "two\n");
        Write("opsync.json", Config(more: pair + """, "p2p": { "peerRate": 7, "serveRate": 9 }""")
            .Replace("\"fetch\": {", "\"fetch\": { \"endpointRate\": 8,", StringComparison.Ordinal));
        ConfigDiff changes = Find(source, started);
        Assert.Empty(changes.Restart);
        Assert.True(Assert.Single(changes.Steps.OfType<ConfigChange.Chain>()).HasOtherRate);
        SiloSettings silo = started.Silo;
        silo = silo.WithReloaded(Assert.Single(changes.Steps.OfType<ConfigChange.Silo>()).Current);
        Assert.Equal((7, 8, 9, "two"), (silo.Peers.Rate, silo.Endpoints.Rate, silo.Serve.PeerRate, silo.Pair!.Token));

        Write("opsync.json", Config());
        changes = ConfigDiff.Find(started, changes.Plan, source.Read(out _)!);
        Assert.Equal(["pair.token", "pair.url"], changes.Restart.Order());
        silo = silo.WithReloaded(Assert.Single(changes.Steps.OfType<ConfigChange.Silo>()).Current);
        Assert.Equal((20, "two"), (silo.Serve.PeerRate, silo.Pair!.Token));
    }

    /// <summary>A certificate and its key must be reloaded together.</summary>
    [Fact]
    public void Certificate_is_reloaded_with_its_key_even_while_the_configuration_is_invalid()
    {
        using Certificates certificates = new(_temp["tls"]);
        const string database = """, "postgres": "Host=db.invalid" """;
        string config = Config(more: database + """
            , "cluster": { "tls": { "certificate": "tls/tls.crt", "key": "tls/tls.key", "ca": "tls/ca.crt" } }
            """);
        SettingValues values = Values(config);
        ConfigSource source = new(values, Role.Gateway);
        ServiceConfig started = new ServiceConfigParser(values, Role.Gateway).Parse()!;
        Write("opsync.json", config[..^5]);
        Assert.Null(source.Read(out _));
        certificates.Renew();
        Assert.True(source.HasChanged());
        Assert.NotEqual(certificates.Current.SerialNumber, started.ClusterTls!.Certificate.SerialNumber);
        started.ClusterTls.Update(Assert.IsType<ConfigChange.Certificate>(Assert.Single(Find(source, started).Steps)).Current);
        Assert.Equal(certificates.Current.SerialNumber, started.ClusterTls.Certificate.SerialNumber);

        Write("opsync.json", Config(more: database + $$""", "cluster": { "secret": "{{ClusterSecrets.First}}" } """));
        ConfigDiff off = Find(source, started);
        Assert.Empty(off.Steps);
        Assert.Equal(TlsFiles.AllSettings.Select(static s => s.Path).Append("cluster.secret").Order(), off.Restart.Order());
    }

    [Fact]
    public void Token_hash_is_reloaded_from_its_file_unless_a_variable_overrides_it()
    {
        Write("hash", $"{Convert.ToHexStringLower(Hash("two"))}\n");
        string config = Regex.Replace(Config(), "\"hash\": *\"[^\"]*\"", "\"hashFile\": \"hash\"");
        (ConfigSource source, ServiceConfig running) = Start(config);
        Assert.Equal(Hash("two"), running.Gateway!.Tokens[0].Hash);
        Write("hash", $"sha256:{Convert.ToHexStringLower(Hash("three"))}");
        Assert.True(source.HasChanged());
        Assert.Equal(
            Hash("three"), Assert.IsType<ConfigChange.Access>(Find(source, running).Steps.Single()).Current.Tokens[0].Hash);

        File.Delete(_temp["hash"]);
        ServiceConfig without = source.Read(out _)!;
        Assert.Equal(new byte[32], without.Gateway!.Tokens[0].Hash);
        Assert.Contains(without.Warnings, w => w.Contains($"{_temp["hash"]} does not exist", StringComparison.Ordinal));
        SettingValues values = Values(config);
        values.AddText("http.tokens[0].hash", Convert.ToHexStringLower(Hash("four")), "variable");
        Assert.Equal(Hash("four"), new ServiceConfigParser(values, Role.Up).Parse()!.Gateway!.Tokens[0].Hash);
    }

    [Fact]
    public void Edits_saved_with_another_network_are_deferred_until_the_original_network_is_restored()
    {
        string first = Config(nodes: Node1)
            .Replace("\"network\"", "\"name\": \"mine\", \"keep\": \"all\", \"network\"", StringComparison.Ordinal);
        string edited = first.Replace("\"all\"", "\"30d\"", StringComparison.Ordinal)
            .Replace("10.0.0.1", "10.0.0.9", StringComparison.Ordinal);
        (ConfigSource source, ServiceConfig started) = Start(first);
        Write("opsync.json", edited.Replace("op-mainnet", "op-sepolia", StringComparison.Ordinal));
        ConfigDiff replaced = Find(source, started);
        Assert.Empty(replaced.Steps);
        Assert.Contains("chain 10 'mine'", Assert.Single(replaced.Warnings), StringComparison.Ordinal);

        Write("opsync.json", edited);
        ConfigDiff restored = ConfigDiff.Find(started, replaced.Plan, source.Read(out _)!);

        Assert.Empty(restored.Warnings);
        Assert.Equal("30d", $"{Assert.Single(restored.Steps.OfType<ConfigChange.Chain>()).Current.Keep}");
        Assert.Equal("http://10.0.0.9:8551/", Assert.Single(restored.Steps.OfType<ConfigChange.Node>()).Setup!.Url);
    }

    [Fact]
    public void Single_file_bind_mount_is_reported_as_stale_after_the_host_file_is_replaced()
    {
        Write("mountinfo", """
            901 880 254:1 /srv/opsync.json//deleted /etc/my\040opsync.json ro,relatime - ext4 /dev/vda1 rw
            902 880 254:1 /srv/jwt.hex /etc/jwt.hex ro,relatime - ext4 /dev/vda1 rw
            903 880 254:1 /srv/other//deleted /etc/other ro,relatime - ext4 /dev/vda1 rw
            """);

        string message = Assert.Single(StaleMounts.Find(["/etc/my opsync.json", "/etc/jwt.hex"], _temp["mountinfo"]));

        Assert.StartsWith("/etc/my opsync.json is mounted as a single file", message, StringComparison.Ordinal);
    }

    [Fact]
    public void Config_collects_its_secrets_for_redaction_and_formats_them_as_asterisks()
    {
        Write("headers", "https://rpc.example\nAuthorization: Bearer header-key-1\n");
        (_, ServiceConfig config) = Start(Config(nodes: Node1, more: """
            , "postgres": "Host=db.invalid;Password=pw"
            """));

        Assert.Equal(
            new[]
            {
                "header-key-1", "pw", new string('1', 64), Convert.ToHexStringLower(Hash("one"))
            }
                .Order(),
            config.Secrets.Select(static s => s.Reveal()).Order());
        Assert.All(config.Secrets, static s => Assert.Equal("***", $"{s}"));
        Assert.Equal("Rejected ***", OpSync.Codec.Primitives.Redactor.Redact("Rejected header-key-1"));
    }

    [Fact]
    public void Two_chains_swapped_in_the_file_keep_their_nodes()
    {
        (ConfigSource source, ServiceConfig running) = Start(Chains("op-mainnet", "op-sepolia"));
        Write("opsync.json", Chains("op-sepolia", "op-mainnet"));

        ConfigDiff diff = Find(source, running);

        Assert.Empty(diff.Steps.OfType<ConfigChange.Node>());
        Assert.Equal(2, diff.Warnings.Count);

        static string Chains(string c, string d) => $$"""
            { "chains": [ { "name": "c", "network": "{{c}}" }, { "name": "d", "network": "{{d}}" } ],
              "nodes": [ { "chain": "c", "opNode": "http://127.0.0.1:1" }, { "chain": "d", "opNode": "http://127.0.0.1:2" } ] }
            """;
    }

    private static ConfigDiff Find(ConfigSource source, ServiceConfig running) =>
        ConfigDiff.Find(running, running, source.Read(out string mistakes) ?? throw new InvalidOperationException(mistakes));

    private static byte[] Hash(string token) => SHA256.HashData(Encoding.UTF8.GetBytes(token));

    private static string Config(string nodes = "", string token = "one", string more = "", string? listen = null) => $$"""
        { "dataDir": "data",
          "chains": [ { "network": "op-mainnet", "source": "http://127.0.0.1:1", "sourceHeaders": "source" } ],
          "nodes": [ {{nodes}} ], "fetch": { "headers": "headers" },
          "http": { {{(listen is null ? "" : $"\"listen\": \"{listen}\",")}} "tokens": [
            { "name": "reader", "hash": "{{Convert.ToHexStringLower(Hash(token))}}", "scopes": [ "read" ] } ] }{{more}} }
        """;

    [Fact]
    public void Caller_quota_applies_only_on_PostgreSQL_and_a_reload_that_sets_keep_to_all_lifts_it()
    {
        const string chain = """ "chains": [ { "network": "op-mainnet" } ] """;
        const string withDatabase = $$"""{ "postgres": "Host=127.0.0.1;Database=opsync", {{chain}} }""";
        Assert.Null(Start($$"""{ {{chain}} }""").Plan.Chains[0].Options.CallerQuota);
        (ConfigSource source, ServiceConfig started) = Start(withDatabase);
        Assert.Equal(10_000_000_000, started.Chains[0].Options.CallerQuota);

        Write("opsync.json", withDatabase.Replace("\"network\"", "\"keep\": \"all\", \"network\"", StringComparison.Ordinal));
        ConfigDiff diff = ConfigDiff.Find(started, started, source.Read(out _)!);

        Assert.Null(Assert.Single(diff.Steps.OfType<ConfigChange.Chain>()).Current.Options.CallerQuota);
    }

    private void Write(string name, string text) => File.WriteAllText(_temp[name], text);

    private SettingValues Values(string? text)
    {
        if (text is not null) Write("opsync.json", text);
        SettingValues values = new();
        values.AddFile(_temp["opsync.json"]);
        return values;
    }

    private (ConfigSource Source, ServiceConfig Plan) Start(string? text)
    {
        SettingValues values = Values(text);
        ConfigSource source = new(values, Role.Up);
        ServiceConfig? serviceConfig = new ServiceConfigParser(values, Role.Up).Parse();
        Assert.True(serviceConfig is not null, string.Join('\n', values.FormatErrors()));
        return (source, serviceConfig);
    }
}
