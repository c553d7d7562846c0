using OpSync.TestKit;
using Xunit;

namespace OpSync.Conventions.Kit;

public class SkipTests
{
    [Fact]
    public void Skip_throws_the_same_message_as_xunit() =>
        Assert.Equal(Caught(() => Assert.Skip("because")), Caught(() => Skip.Unless(false, "because")));

    [Fact]
    public void Test_is_skipped_only_if_a_prerequisite_is_missing()
    {
        Assert.Null(Caught(() => Skip.Unless(true, "because")));
        Assert.Null(Caught(() => Skip.UnlessTool("dotnet")));
        Assert.EndsWith(
            "'no-such-tool' is not installed.", Caught(() => Skip.UnlessTool("no-such-tool")), StringComparison.Ordinal);
        Assert.Contains("OPSYNC_NO_SUCH", Caught(() => Skip.UnlessVariable("OPSYNC_NO_SUCH")), StringComparison.Ordinal);
    }

    /// <summary>xunit assertions rethrow a skip exception, so it must be caught manually.</summary>
    private static string? Caught(Action action)
    {
        try
        {
            action();
            return null;
        }
        catch (Exception skip)
        {
            return skip.Message;
        }
    }
}
