using System.Text.RegularExpressions;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Lifecycle;

/// <summary>Traces the system calls with which the program writes an identity key, and makes them fail.</summary>
[Long]
public sealed class DurableFileTests : IDisposable
{
    private readonly TempDirectory _temp = new();

    public void Dispose() => _temp.Dispose();

    [Fact]
    public async Task Key_is_synced_before_it_gets_its_name_and_the_directory_afterwards()
    {
        (await CreateKeyAsync("trace=fsync,/^(rename|link)")).ExpectExit(0);

        string trace = await File.ReadAllTextAsync(_temp["trace"], TestContext.Current.CancellationToken);
        string directory = Regex.Escape(_temp.Path);
        Assert.Matches($@"(?s)fsync\(\d+<{directory}/key\..*""{directory}/key"".*fsync\(\d+<{directory}>", trace);
    }

    [Fact]
    public async Task Failed_sync_of_the_content_is_an_error_and_leaves_no_key()
    {
        (await CreateKeyAsync("inject=fsync:error=EROFS:when=1")).ExpectExit(1);

        Assert.Empty(Directory.GetFiles(_temp.Path, "key*"));
    }

    [Theory]
    [InlineData("EIO", 1)]
    [InlineData("EINVAL", 0)]
    public async Task Failed_directory_sync_is_an_error_unless_the_file_system_lacks_it(string error, int exitCode) =>
        (await CreateKeyAsync($"inject=fsync:error={error}:when=2")).ExpectExit(exitCode);

    private async Task<Opsync.Result> CreateKeyAsync(string expression)
    {
        Skip.UnlessLinux();
        Skip.UnlessTool("strace");
        Opsync.Result result = await Opsync.RunBehindAsync(
            ["strace", "-f", "-y", "-e", expression, "-o", _temp["trace"]], ["key", "new", "--out", _temp["key"]]);
        Assert.SkipWhen(result.Error.Contains("PTRACE", StringComparison.Ordinal), "This system does not permit tracing.");
        return result;
    }
}
