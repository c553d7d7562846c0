using OpSync.Gateway.Hosting;
using Xunit;

namespace OpSync.Gateway.Tests.Hosting;

/// <summary>Connections must leave file descriptors for the rest of the process.</summary>
public sealed class FileLimitTests
{
    private const string Limits = """
        Limit                     Soft Limit           Hard Limit           Units
        Max processes             62851                62851                processes
        Max open files            1024                 524288               files
        """;

    [Theory]
    [InlineData(Limits, 1_024)]
    [InlineData("Max open files            unlimited            unlimited            files", null)]
    [InlineData("", null)]
    public void Open_file_limit_is_parsed(string text, int? expected) => Assert.Equal(expected, FileLimit.Parse(text));

    [Theory]
    [InlineData(65_536, 65_024)]
    [InlineData(1_024, 512)]
    [InlineData(256, 64)]
    public void Connection_limit_leaves_file_descriptors_for_other_uses(int files, int connections) =>
        Assert.Equal(connections, FileLimit.ConnectionsOf(files));
}
