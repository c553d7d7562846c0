using System.Globalization;

namespace OpSync.TestKit;

/// <summary>Reproducible random generators.</summary>
/// <remarks>
/// Seeds are fixed unless <c>OPSYNC_SEED</c> is set, which shifts all of them. A long run sets it to new values, and a replay
/// sets it to the value that failed.
/// </remarks>
public static class Seeds
{
    /// <summary>Name of the environment variable that shifts all seeds.</summary>
    public const string Variable = "OPSYNC_SEED";

    /// <summary>The value of <see cref="Variable"/>, or 0 if it is not set.</summary>
    public static int Shift { get; } =
        int.TryParse(Environment.GetEnvironmentVariable(Variable), CultureInfo.InvariantCulture, out int shift) ? shift : 0;

    /// <summary>Creates an independent generator for each number, so that tests do not affect each other's sequences.</summary>
    public static Random Create(int number) => new(unchecked(number * 0x01000193 ^ Shift));

    /// <summary>Returns the information that an assertion message needs for a replay.</summary>
    public static string Describe(int number) => $"number {number} with {Variable}={Shift}";

    /// <summary>Returns the given number of random bytes.</summary>
    public static byte[] NextBytes(this Random random, int length)
    {
        byte[] bytes = new byte[length];
        random.NextBytes(bytes);
        return bytes;
    }
}
