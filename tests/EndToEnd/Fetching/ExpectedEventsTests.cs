using System.Net;
using System.Net.Sockets;
using OpSync.Cli.Arguments;
using OpSync.Cli.Output;
using OpSync.EndToEnd.Kit;
using OpSync.Hosting;
using OpSync.Hosting.Configuration;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Fetching;

/// <summary>Foreseeable problems are reported in one line with advice, and no user data is lost silently.</summary>
public sealed class ExpectedEventsTests(SharedChains chains)
{
    [Theory]
    [InlineData("http.listen", "127.0.0.1:PORT", "Set http.listen (--http-listen)")]
    [InlineData("p2p.listen", "/ip4/127.0.0.1/tcp/PORT", "Set p2p.listen (--p2p-listen)")]
    [InlineData("eth.listen", "127.0.0.1:PORT", "Set eth.listen (--eth-listen)")]
    public void Port_in_use_is_reported_with_its_setting(string setting, string address, string expected)
    {
        using TcpListener taken = new(IPAddress.Loopback, 0);
        taken.Start();
        string port = $"{((IPEndPoint)taken.LocalEndpoint).Port}";
        SettingValues values = new();
        foreach ((string path, string value) in ((string, string)[])[
            ("http.listen", "127.0.0.1:0"), ("p2p.listen", "none"), ("chains[0].network", "op-mainnet"),
            (setting, address.Replace("PORT", port, StringComparison.Ordinal))
        ])
        {
            values.AddText(path, value, "test");
        }

        string message = Assert.Throws<IOException>(
            () => PortCheck.Check(new ServiceConfigParser(values, Role.Up).Parse()!)).Message;

        Assert.Contains($":{port}: another program is using this port. {expected}", message, StringComparison.Ordinal);
        Assert.DoesNotContain('\n', message);
    }

    [Fact]
    public async Task Config_check_prints_the_path_of_a_config_file_found_in_the_working_directory()
    {
        using TempDirectory temp = new();
        Directory.CreateDirectory(temp["here"]);
        await File.WriteAllTextAsync(
            temp["here/opsync.json"], """{"chains":[{"network":"op-mainnet"}]}""", TestContext.Current.CancellationToken);

        Opsync.Result check = await Opsync.RunBehindAsync(
            ["sh", "-c", "cd \"$0\" && exec \"$@\"", temp["here"]], ["config", "check"]);

        string expected = $"Settings are taken from {temp["here/opsync.json"]}.";
        Assert.Contains(expected, check.ExpectExit(0).Error, StringComparison.Ordinal);
    }

    [Fact]
    public void Height_below_genesis_is_rejected()
    {
        using TempDirectory temp = new();
        ChainLocation location = ChainLocation.Find(temp["data"], "op-mainnet", null);

        location.CheckHeight("--first", 105_235_063);

        Assert.Contains(
            "below the genesis block 105235063",
            Assert.Throws<UsageException>(() => location.CheckHeight("--first", 105_235_062)).Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("y", true)]
    [InlineData(" YES ", true)]
    [InlineData("", false)]
    [InlineData("no", false)]
    [InlineData(null, false)]
    public void Prompt_accepts_only_y_or_yes(string? answer, bool expected) => Assert.Equal(expected, Prompt.IsYes(answer));

    /// <summary>Released versions overwrite the file, and scripts rely on it. In a terminal, the command prompts first.</summary>
    [Fact]
    public async Task Non_interactive_export_overwrites_an_existing_file()
    {
        ServedChain chain = await chains.SmallAsync();
        using TempDirectory temp = new();
        await File.WriteAllTextAsync(temp["blocks"], "older", TestContext.Current.CancellationToken);

        (await Opsync.RunAsync(
            ["export", .. chain.Names, "--data-dir", chain.DataDir, "--first", "1", "--last", "2", temp["blocks"]]))
            .ExpectExit(0);

        Assert.True(new FileInfo(temp["blocks"]).Length > 1_000);
    }
}
