using Xunit;

namespace OpSync.Conventions;

/// <summary>Fails a test with the full text of every violation, one per line.</summary>
internal static class Faults
{
    public static void None(IEnumerable<string> faults)
    {
        string[] all = [.. faults];
        if (all.Length > 0) Assert.Fail(string.Join('\n', all));
    }
}
