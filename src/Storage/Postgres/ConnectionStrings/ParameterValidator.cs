using System.Text.RegularExpressions;
using Npgsql;

namespace OpSync.Storage.Postgres.ConnectionStrings;

/// <summary>Validates the parameters of any form, so that a mistyped separator or quote cannot reveal a password.</summary>
/// <remarks>
/// Such a mistake moves the password into another value (<c>user=u,password=secret</c>), which errors of the driver and the
/// server would quote. Or it turns a piece of the password into a name (<c>password=two words=x</c>).
/// </remarks>
internal static partial class ParameterValidator
{
    /// <summary>Returns the parameters, once all names are known and no password is misplaced.</summary>
    /// <exception cref="DatabaseRefusedException">Describes the first invalid parameter.</exception>
    public static List<(string Name, string Value)> Validate(List<ConnectionParameter> parameters, Func<string, bool> isKnown)
    {
        List<(string Name, string Value)> valid = [];
        string? previous = null;
        foreach (ConnectionParameter parameter in parameters)
        {
            string name = parameter.Name;
            if (!isKnown(name)) throw Unknown(parameter, previous);
            if (parameter.Value is not { } value)
                throw ConnectionStringError.Invalid($"The value of '{name}' has no closing quote.");
            if (!PasswordName().IsMatch(name) && MisplacedPassword().IsMatch(value))
                throw ConnectionStringError.Malformed($"The value of '{name}' contains a password. Check the separators.");
            valid.Add((name, value));
            previous = name;
        }

        return valid;
    }

    /// <summary>Sets an Npgsql keyword, or resets it if the value is null.</summary>
    /// <param name="name">The parameter's name in the connection string.</param>
    /// <exception cref="DatabaseRefusedException">Npgsql rejects the value.</exception>
    public static void Set(NpgsqlConnectionStringBuilder settings, string name, string keyword, string? value)
    {
        try
        {
            settings[keyword] = value;
        }
        catch (ArgumentException)
        {
            throw ConnectionStringError.InvalidValue(name);
        }
    }

    private static DatabaseRefusedException Unknown(ConnectionParameter parameter, string? previous)
    {
        bool followsPassword = previous is not null && PasswordName().IsMatch(previous);
        bool looksLikeName = PlainName().IsMatch(parameter.Name) && !PasswordName().IsMatch(parameter.Name);
        bool looksLikeBase64 = parameter.Value is "" or ['=', ..];
        if (looksLikeName && !looksLikeBase64 && !followsPassword && !parameter.MayBeInPassword)
            return ConnectionStringError.Invalid($"The parameter '{parameter.Name}' is unknown.");

        string place = previous is null ? "at the start" : $"after '{previous}'";
        return ConnectionStringError.Malformed(
            $"The text {place} is not a known parameter with a value. If it is part of the password, quote the password, "
                + "or percent-encode it in a URL.");
    }

    [GeneratedRegex("password|pwd|psw", RegexOptions.IgnoreCase)]
    private static partial Regex PasswordName();

    [GeneratedRegex(@"^[A-Za-z_ ]{1,40}\z")]
    private static partial Regex PlainName();

    /// <summary>
    /// Matches a password parameter, also a misspelled one, and a URL with a password. A server setting in
    /// <c>options</c>, such as <c>-c password_encryption=md5</c>, does not match.
    /// </summary>
    [GeneratedRegex(@"(?<!(?:^|\s)(?:-c\s*|--)[\w.]*)(?:pas+w\w*|pass|pwd|psw)\s*=|://.*:.*@", RegexOptions.IgnoreCase)]
    private static partial Regex MisplacedPassword();
}
